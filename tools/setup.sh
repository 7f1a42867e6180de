#!/usr/bin/env bash
# Checks the requirements of the other tools: Swift 6.3 or newer, and LZ4 (library, headers and
# command). Run it, or source it. It installs LZ4 packages only if they are missing.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/.."

say() { printf '%s\n' "$*" >&2; }
fail() {
  say "setup: $*"
  exit 1
}

# as_root COMMAND...: runs a command as root, with sudo if necessary.
as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    return 1
  fi
}

# install_packages PACKAGE...: installs packages with apt-get. Prints the output only if it fails.
install_packages() {
  command -v apt-get >/dev/null || return 1
  say "setup: installing $* with apt-get"
  local log
  log=$(mktemp)
  if ! as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    "$@" </dev/null >"$log" 2>&1; then
    # The package lists may be missing or old, for example in a new container: update them and
    # retry.
    if ! { as_root apt-get update -q && as_root env DEBIAN_FRONTEND=noninteractive \
      apt-get install -y -q --no-install-recommends "$@"; } </dev/null >"$log" 2>&1; then
      tail -n 20 "$log" >&2
      rm -f "$log"
      return 1
    fi
  fi
  rm -f "$log"
}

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

# python_environment DIRECTORY PACKAGE...: makes a virtual environment, unless it has these packages.
python_environment() {
  local environment=$1
  shift
  [ "$(cat "$environment/versions" 2>/dev/null)" != "$*" ] || return 0
  say "setup: installing $* into $environment"
  python3 -m venv --clear "$environment" >/dev/null 2>&1 ||
    { install_packages python3-venv && python3 -m venv --clear "$environment"; } ||
    fail "python3 with its module venv is missing"
  "$environment/bin/pip" install --quiet --disable-pip-version-check "$@"
  echo "$*" >"$environment/versions"
}

# What makes wheels.
wheel_tools=(setuptools==80.9.0 wheel==0.45.1 auditwheel==6.4.2 patchelf==0.17.2.4)
export wheel_tools

# conda_environment NAME PACKAGE...: installs packages of conda-forge in .build/NAME, unless it has them.
conda_environment() {
  local environment=$PWD/.build/$1
  shift
  [ "$(cat "$environment/versions" 2>/dev/null)" != "$*" ] || return 0
  say "setup: installing $* into $environment"
  rm -rf "$environment"
  micromamba create -q -y -p "$environment" -c conda-forge "$@" >/dev/null ||
    fail "missing: micromamba, to install $*"
  echo "$*" >"$environment/versions"
}

# Puts Go, Node 20 or later, and their linters into PATH. Go downloads nothing.
use_languages() {
  conda_environment languages go-nocgo=1.26.3 golangci-lint=2.12.2 biome=2.4.10 actionlint=1.7.12
  PATH=$PWD/.build/languages/bin:$PATH
  export GOPROXY=off GOTOOLCHAIN=local GOFLAGS=-buildvcs=false CGO_ENABLED=0
  command -v tsc >/dev/null || install_packages node-typescript || fail "missing: node-typescript"
  if ! command -v npm >/dev/null || [ "$(node -p 'parseInt(process.versions.node)')" -lt 20 ]; then
    conda_environment node nodejs=20
    PATH=$PWD/.build/node/bin:$PATH
  fi
}

check_swift() {
  command -v swift >/dev/null ||
    fail "'swift' was not found; install Swift 6.3 or newer from https://www.swift.org/install"
  local version major minor
  version=$(swift --version 2>/dev/null | sed -n 's/.*Swift version \([0-9.]*\).*/\1/p' | head -n 1)
  major=${version%%.*}
  minor=${version#*.}
  minor=${minor%%.*}
  if [ "${major:-0}" -lt 6 ] || { [ "$major" -eq 6 ] && [ "${minor:-0}" -lt 3 ]; }; then
    fail "Swift ${version:-of unknown version} is too old; install 6.3 or newer"
  fi
}

has_lz4_library() {
  if command -v pkg-config >/dev/null; then
    pkg-config --exists liblz4
  elif command -v dpkg >/dev/null; then
    dpkg -s liblz4-dev >/dev/null 2>&1
  else
    [ -e /usr/include/lz4frame.h ]
  fi
}

check_lz4() {
  local missing=()
  has_lz4_library || missing+=(liblz4-dev)
  command -v lz4 >/dev/null || missing+=(lz4)
  [ ${#missing[@]} -eq 0 ] && return
  install_packages "${missing[@]}" ||
    fail "missing: ${missing[*]}. On Debian or Ubuntu: sudo apt-get install ${missing[*]};" \
      "on other systems, install LZ4 with its headers and its command."
}

# skip REASON: reports a check that cannot run here. With CI=true this fails, unless
# .ci/allowed-skips has the reason.
skip() { printf 'skipped: %s\n' "$*" | tools/checks/check_skips.sh >&2; }

# show_progress TITLE: reads the output of a build. On a terminal it shows the newest step, in a log
# file or a pipe one step every 20 seconds.
show_progress() {
  local line step=Planning shown=$SECONDS time
  # A status above 128 is the timeout: one module can take minutes.
  while IFS= read -r -t 20 line || [ $? -gt 128 ]; do
    step=${line:-$step}
    printf -v time '%d:%02d' $((SECONDS / 60)) $((SECONDS % 60))
    if [ -t 2 ]; then
      printf '\r\033[K%.78s' "$time $1 $step" >&2
    elif ((SECONDS - shown >= 20)); then
      printf '%.120s\n' "$time $1 $step" >&2
      shown=$SECONDS
    fi
  done
  if [ -t 2 ]; then printf '\r\033[K' >&2; fi
}

# build ARGUMENT...: runs 'swift build' and shows its progress. The whole output is appended to
# .build/build.log, and printed if the build fails.
build() {
  local log=.build/build.log start status=0
  mkdir -p .build
  printf '$ swift build %s\n' "$*" >>"$log"
  start=$(wc -l <"$log")
  swift build "$@" 2>&1 | tee -a "$log" | show_progress "${building:-}" || status=$?
  if [ "$status" -ne 0 ]; then tail -n "+$start" "$log" | grep -v '^\[[0-9/]*\] ' >&2; fi
  return "$status"
}

# Options of every build. SYNCPAY_DEBUG_INFO=1 adds debug information, for a debugger or a profiler.
common=(-Xcxx -fmodules -Xcxx "-fmodules-cache-path=$PWD/.build/cxx-modules"
  -Xcxx -include -Xcxx "$PWD/tools/boringssl.h")
[ "${SYNCPAY_DEBUG_INFO:-}" = 1 ] || common+=(-debug-info-format none)

# swiftc looks for the toolchain's libraries beside its compiler, so tools/frontend.sh is given to it
# in a directory that is laid out like a toolchain.
check_swift
libraries=$(swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/swift".*|\1|p')
export SYNCPAY_FRONTEND=$libraries/../bin/swift-frontend SYNCPAY_SOURCES=$PWD/Sources
toolchain=$PWD/.build/toolchain
mkdir -p "$toolchain/bin"
[ "$(readlink "$toolchain/lib")" = "$libraries" ] || ln -sfn "$libraries" "$toolchain/lib"
cmp -s tools/frontend.sh "$toolchain/bin/frontend" || install tools/frontend.sh "$toolchain/bin/frontend"

# The linker takes LZ4 from here if the system has its archive. The programs then need no liblz4.
check_lz4
mkdir -p .build/static
for archive in /usr/lib/"$(uname -m)"-linux-gnu/liblz4.a /usr/lib{64,}/liblz4.a; do
  if [ -e "$archive" ] && [ ! -e .build/static/liblz4.pc ]; then
    ln -sf "$archive" .build/static
    printf 'Libs: -L%s -llz4\n' "$PWD/.build/static" >.build/static/liblz4.pc
  fi
done

# How programs are built for use and for tests. With Swift's runtime inside, they make a fifth more
# payments and need no Swift on the machine. Other options would build everything again. The test
# program has the shared runtime, but its modules name libraries that only the static one has.
release=(-c release --static-swift-stdlib "${common[@]}" -Xlinker "-L$libraries/swift_static/linux"
  --pkg-config-path "$PWD/.build/static"
  -Xswiftc -driver-use-frontend-path -Xswiftc "$toolchain/bin/frontend")

# Put before a command: runs it in a session of its own, with the lowest priority. Linux shares the
# processors among sessions first, so nice alone is not enough.
# shellcheck disable=SC2034 # The scripts that read this file use it.
lowest_priority=(setsid bash -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"' -)

# build_release [PROGRAM...]: builds these programs in release mode, by default the three that users
# run. Sets BIN to their directory.
build_release() {
  local programs=("$@") number building
  [ $# -gt 0 ] || programs=(syncpayd syncpay syncpay-audit)
  if [ ! -e .build/release/syncpayd ]; then
    say "Building; the first time takes up to 25 minutes on 2 slow cores. Log: .build/build.log"
    SYNCPAY_ONLY_PROGRAMS=${programs[*]} building=programs build "${release[@]}"
  else
    for number in "${!programs[@]}"; do
      # Not exported: SwiftPM plans a build again if the environment differs.
      building="${programs[number]} ($((number + 1)) of ${#programs[@]})"
      build "${release[@]}" --product "${programs[number]}"
    done
  fi
  BIN=$PWD/.build/release
  export BIN
}
