#!/usr/bin/env bash
# Checks the requirements of a build: Swift 6.3 or newer, LZ4, SQLite and Expat.
# Run it, or source it for the functions that build. It installs only the libraries that are missing.
# The first quick build also installs the missing system packages of the Swift tests.
set -euo pipefail

# shellcheck source=tools/building/requirements.sh
source "$(dirname "${BASH_SOURCE[0]}")/requirements.sh"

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

check_libraries() {
  local missing=() pair
  for pair in lz4frame.h:liblz4-dev sqlite3.h:libsqlite3-dev expat.h:libexpat1-dev; do
    "$libraries/../bin/clang" -E -include "${pair%:*}" -x c /dev/null >/dev/null 2>&1 ||
      missing+=("${pair#*:}")
  done
  command -v lz4 >/dev/null || missing+=(lz4)
  [ ${#missing[@]} -eq 0 ] && return
  install_packages "${missing[@]}" ||
    fail "missing: ${missing[*]}. On Debian or Ubuntu: sudo apt-get install ${missing[*]};" \
      "on other systems, install LZ4, SQLite and Expat with their headers, and the command lz4."
}

# link_statically DIRECTORY PKG_CONFIG_NAME LIBRARY [FLAG]...: if the system has the library's archive,
# a build with this directory as its --pkg-config-path puts the library into the programs.
link_statically() {
  local archive
  mkdir -p "$1"
  for archive in /usr/lib/"$(uname -m)"-linux-gnu/"lib$3.a" /usr/lib{64,}/"lib$3.a"; do
    if [ -e "$archive" ] && [ ! -e "$1/$2.pc" ]; then
      ln -sf "$archive" "$1"
      echo "Libs: -L$PWD/$1 -l$3 ${*:4}" >"$1/$2.pc"
    fi
  done
}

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
  SYNCPAY_FRONTEND=$libraries/../bin/swift-frontend SYNCPAY_SOURCES=$PWD/Sources \
    swift build "$@" 2>&1 | tee -a "$log" | show_progress "${building:-}" || status=$?
  if [ "$status" -ne 0 ]; then tail -n "+$start" "$log" | grep -v '^\[[0-9/]*\] ' >&2; fi
  return "$status"
}

# Options of every build. SYNCPAY_DEBUG_INFO=1 adds debug information, for a debugger or a profiler.
common=(-Xcxx -fmodules -Xcxx "-fmodules-cache-path=$PWD/.build/cxx-modules"
  -Xcxx -include -Xcxx "$PWD/tools/building/boringssl.h")
[ "${SYNCPAY_DEBUG_INFO:-}" = 1 ] || common+=(-debug-info-format none)

# swiftc looks for the toolchain's libraries beside its compiler, so tools/building/frontend.sh is given to it
# in a directory that is laid out like a toolchain.
check_swift
libraries=$(swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/swift".*|\1|p')
toolchain=$PWD/.build/toolchain
mkdir -p "$toolchain/bin"
[ "$(readlink "$toolchain/lib")" = "$libraries" ] || ln -sfn "$libraries" "$toolchain/lib"
cmp -s tools/building/frontend.sh "$toolchain/bin/frontend" || install tools/building/frontend.sh "$toolchain/bin/frontend"

check_libraries
link_statically .build/static liblz4 lz4
link_statically .build/static-expat expat expat
link_statically .build/static-sqlite sqlite3 sqlite3 -lm

# The optimized build, for production and for measurements. With Swift's runtime inside, programs make
# a fifth more payments and need no Swift on the machine. Other options would build everything again.
# The test program has the shared runtime, but its modules name libraries that only the static one has.
release=(-c release --static-swift-stdlib "${common[@]}" -Xlinker "-L$libraries/swift_static/linux"
  --pkg-config-path "$PWD/.build/static" --pkg-config-path "$PWD/.build/static-expat"
  -Xswiftc -driver-use-frontend-path -Xswiftc "$toolchain/bin/frontend")

# The quick build, for the demo and the tests. tools/building/frontend.sh and tools/building/clang.sh say what it
# optimizes. SwiftPM's release configuration is the base, because it compiles a module in one piece.
quick=("${release[@]}" --scratch-path .build/quick.swiftpm -Xswiftc -DSYNCPAY_QUICK -Xswiftc -use-ld=lld)
# The quick build loads SQLite at its start, so that tools/checks/test_sqlite.sh can try other versions.
release+=(--pkg-config-path "$PWD/.build/static-sqlite")

# build_kind KIND ARGUMENT...: builds the kind quick, release or debug. Sets BIN to the directory of
# its programs, to which .build/KIND links.
build_kind() {
  tools/verify_receipt.sh
  case $1 in
    quick)
      # The packages of the tests can bring newer C headers. If they came after this build, SwiftPM
      # would compile SwiftNIO and BoringSSL again. The demo itself works without them.
      [ -L .build/quick ] || install_system_packages tests || true
      ln -sfn quick.swiftpm/release .build/quick
      CC=$PWD/tools/building/clang.sh build "${quick[@]}" "${@:2}"
      ;;
    release) build "${release[@]}" "${@:2}" ;;
    debug) build -c debug "${common[@]}" "${@:2}" ;;
  esac
  BIN=$(realpath ".build/$1")
  export BIN
}

# build_programs KIND [PROGRAM...]: builds these programs, by default the three that users run.
build_programs() {
  local kind=$1 programs=("${@:2}") number building minutes=30
  [ $# -gt 1 ] || programs=(syncpayd syncpay syncpay-audit)
  if [ ! -e ".build/$kind/syncpayd" ]; then
    if [ "$kind" = quick ]; then minutes=18; fi
    say "Building; the first time takes up to $minutes minutes on 2 slow cores. Log: .build/build.log"
    SYNCPAY_ONLY_PROGRAMS=${programs[*]} building=programs build_kind "$kind"
  else
    for number in "${!programs[@]}"; do
      # Not exported: SwiftPM plans a build again if the environment differs.
      building="${programs[number]} ($((number + 1)) of ${#programs[@]})"
      build_kind "$kind" --product "${programs[number]}"
    done
  fi
}

# use_programs KIND [PROGRAM...]: sets BIN to SYNCPAY_BIN if that names built programs, and
# otherwise builds them.
use_programs() {
  local program
  [ -n "${SYNCPAY_BIN:-}" ] || { build_programs "$@"; return; }
  BIN=$(realpath "$SYNCPAY_BIN")
  [ "$1" = release ] || return 0
  for program in "$BIN"/{syncpayd,syncpay,syncpay-audit,syncpay-bench,syncpay-sim}; do
    [[ ! -x $program || $("$program" --version) != *' build]'* ]] ||
      say "warning: $program is not optimized, but this script is meant for optimized programs."
  done
}
