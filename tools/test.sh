#!/usr/bin/env bash
# Builds everything and runs all tests:
#   tools/test.sh [--debug | --optimized] [--only TARGET]... [--filter REGEX | --skip REGEX]...
# The tests use the quick build, so the programs that tools/quick_demo.sh built are not built again.
# --debug uses a debug build, which compiles a change sooner; --optimized that of tools/build.sh.
# --only builds and runs one test target, such as LedgerTests, and builds only what that needs.
# Tests that print nothing for SYNCPAY_TEST_SILENCE seconds (600) are killed and named.
# SYNCPAY_TEST_TIMES=FILE runs the tests of each process in turn, and adds their times to that file.
# With CI=true a skipped test fails the run, unless .ci/allowed-skips has its reason.
set -euo pipefail

case ${1:-} in
  -h | --help) sed -n '2,9s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" && exit 0 ;;
esac

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"

kind=quick
only=()
selection=()
while [ $# -gt 0 ]; do
  case $1 in
    --debug) kind=debug ;;
    --optimized) kind=release ;;
    --only)
      targets=$(find Tests -mindepth 1 -maxdepth 2 -type d -name '*Tests' -printf '%f ')
      [[ " $targets" == *" ${2:-?} "* ]] || { say "test: --only needs one of: $targets" && exit 64; }
      only+=("$2")
      shift
      ;;
    *) selection+=("$1") ;;
  esac
  shift
done

install_system_packages tests || say "test: tests that need these packages are skipped."
download_tests

wanted=(--build-tests)
if [ ${#only[@]} -gt 0 ]; then
  SYNCPAY_ONLY_TESTS=$(IFS=, && echo "${only[*]}")
  export SYNCPAY_ONLY_TESTS
  # These two start the programs.
  [[ " ${only[*]} " =~ \ (EndToEnd|Bench)Tests\  ]] || wanted=(--product syncpayPackageTests)
fi
say "Building ${only[*]:-everything with its tests}. Log: .build/build.log"
building=tests
build_kind "$kind" "${wanted[@]}"
tests=(tools/checks/{own_network,watch_tests}.sh "$BIN/syncpayPackageTests.xctest" --testing-library swift-testing)
[ -z "${SYNCPAY_TEST_TIMES:-}" ] || tests+=(--no-parallel)
export NO_COLOR=1
scratch=$(mktemp -d)
output=$scratch/output
groups=()
cleanup() {
  for group in "${groups[@]}"; do kill -- "-$group" 2>/dev/null || true; done
  rm -rf "$scratch"
}
trap cleanup EXIT

# run_all: runs each end-to-end suite, and each target whose tests wait for timers, sockets or other
# programs, in a process of its own, several at a time. The other tests use the processors meanwhile,
# in a session of their own, with the lowest priority. There nodes would miss heartbeats, and a test
# may wait for minutes at each `await`, behind all the others.
run_all() {
  local waiting='Bench|Command|NodeServer'
  local status=0 suite="^(EndToEndTests\.EndToEnd/\w+/|($waiting)Tests\.)"
  # Errors do not end a function that is called before ||.
  "${tests[@]}" --list-tests >"$scratch/list" ||
    { tail -n 20 "$scratch/list" >&2 && fail "the tests could not be listed"; }
  grep -oE "$suite" "$scratch/list" | sort -u >"$scratch/suites" ||
    fail "no end-to-end suite was found"
  local others=("${tests[@]}" --skip "$suite")
  grep -qvE "$suite" "$scratch/list" || others=(true)
  "${lowest_priority[@]}" "${others[@]}" >"$scratch/others" 2>&1 &
  groups+=($!)
  setsid xargs -a "$scratch/suites" -d '\n' -P "${SYNCPAY_TEST_JOBS:-3}" -I '{}' bash -c '
    log=$(mktemp -p "$1")
    "${@:3}" --filter "^$2" >"$log" 2>&1
    status=$?
    [ $status -eq 0 ] || echo "error: $2 ended with status $status" >>"$log"
    flock "$1/output" tee -a "$1/output" <"$log"
    exit $((status != 0))' - "$scratch" '{}' "${tests[@]}" &
  groups+=($!)
  wait "${groups[1]}" || status=1
  wait "${groups[0]}" ||
    { echo "error: the other tests ended with status $?" >>"$scratch/others" && status=1; }
  groups=()
  tee -a "$output" <"$scratch/others"
  return $status
}

status=0
if [ ${#selection[@]} -gt 0 ] || [[ ${#only[@]} -gt 0 && " ${only[*]} " != *" EndToEndTests "* ]]; then
  "${tests[@]}" "${selection[@]}" 2>&1 | tee "$output" || status=$?
else
  run_all || status=$?
fi
# Once more at the end, where they are easily found among thousands of lines. A failure is
# followed by its details, up to the next event of a test.
awk '/^(◇|✔|✘|➜) / { left = 0 }
  /^✘ .*recorded an issue/ { left = 41 }
  left > 0 || /^✘ .*Test run|^(Fatal error|error:)/ { print substr($0, 1, 400); left-- }' \
  "$output" >&2
tools/checks/check_skips.sh <"$output" >&2 || status=1
awk '/ Test run with / { next } /^✔ Test / { passed++ } /^✘ Test .* failed after / { failed++ }
  /^➜ / { skipped++ }
  END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }' "$output"
exit $status
