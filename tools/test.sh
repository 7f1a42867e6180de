#!/usr/bin/env bash
# Checks the formatting, builds everything and runs all tests. Arguments are passed to 'swift test'.
set -euo pipefail

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/setup.sh"

# unpack NAME PACKAGE...: downloads packages and unpacks their files to .build/NAME. The packages
# are not installed, so no daemon on this machine is replaced or started.
unpack() {
  local directory=$PWD/.build/$1 packages=("${@:2}")
  [ ! -d "$directory/root" ] || return 0
  command -v apt-get >/dev/null && command -v dpkg >/dev/null || return 1
  mkdir -p "$directory/archives"
  (
    cd "$directory/archives"
    apt-get download -q "${packages[@]}" >log 2>&1 ||
      { as_root apt-get update -q >log 2>&1 && apt-get download -q "${packages[@]}" >log 2>&1; } ||
      { tail -n 3 log >&2 && false; }
  ) || return 1
  for archive in "$directory"/archives/*.deb; do dpkg -x "$archive" "$directory/root"; done
}
unpack time-tools chrony ntpsec libfaketime ||
  say "test: chrony, ntpsec and libfaketime are not available; tests that need them are skipped."
unpack monitor-tools prometheus ||
  say "test: promtool (package prometheus) is not available; its test is skipped."
wanted=()
# The second reader of the segment format is written in Python.
[ -x /usr/bin/python3 ] || [ -x /usr/local/bin/python3 ] || wanted+=(python3)
# The second implementation of receipts needs this package. Without it, only the audit checks them.
python3 -c 'import cryptography' 2>/dev/null || /usr/bin/python3 -c 'import cryptography' 2>/dev/null ||
  wanted+=(python3-cryptography)
# The test of the commands in README.md runs curl.
command -v curl >/dev/null || wanted+=(curl)
# The tests of TLS use it as an independent client.
command -v openssl >/dev/null || wanted+=(openssl)
# Network tests create namespaces with these commands. They also need root, and are skipped without
# it.
[ -x /usr/sbin/ip ] || [ -x /sbin/ip ] || [ -x /usr/bin/ip ] || wanted+=(iproute2)
[ -x /usr/sbin/nft ] || [ -x /sbin/nft ] || [ -x /usr/bin/nft ] || wanted+=(nftables)
if [ ${#wanted[@]} -gt 0 ]; then
  install_packages "${wanted[@]}" ||
    say "test: ${wanted[*]} could not be installed; tests that need them are skipped."
fi

say "Checking the formatting."
swift format lint --strict -r Sources Tests Package.swift
say "Building everything with its tests; the first build takes some minutes."
build --build-tests
scratch=$(mktemp -d)
output=$scratch/output
others_group=
cleanup() {
  if [ -n "$others_group" ]; then kill -- "-$others_group" 2>/dev/null || true; fi
  rm -rf "$scratch"
}
trap cleanup EXIT
status=0
if [ $# -gt 0 ]; then
  swift test --skip-build "$@" 2>&1 | tee "$output" || status=$?
else
  # The end-to-end tests wait for real nodes most of the time. The others use the processors
  # meanwhile, in a session of their own, with the lowest priority.
  export NO_COLOR=1
  tests=("$(swift build --show-bin-path)/syncpayPackageTests.xctest" --testing-library swift-testing)
  setsid bash -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"' - \
    "${tests[@]}" --skip EndToEndTests >"$scratch/others" 2>&1 &
  others_group=$!
  "${tests[@]}" --filter EndToEndTests 2>&1 | tee "$output" || status=$?
  wait "$others_group" || status=$?
  others_group=
  tee -a "$output" <"$scratch/others"
fi
# Once more at the end, where they are easily found among thousands of lines. A failure is
# followed by its details, up to the next event of a test.
awk '/^(◇|✔|✘|➜) / { left = 0 }
  /^✘ .*recorded an issue/ { left = 41 }
  left > 0 || /^➜ .*skipped|^✘ .*Test run|^(Fatal error|error:)/ { print substr($0, 1, 400); left-- }' \
  "$output" >&2
exit $status
