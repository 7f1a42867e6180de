#!/usr/bin/env bash
# upgrade_test.sh COMMIT [--clients N]: upgrades a cluster under load from that commit to the working
# tree, on this machine. tools/checks/upgrade_test.py describes the steps and the checks.
#
# The programs of COMMIT are built once, without optimization, and kept in .build/upgrade.
# SYNCPAY_OLD_BIN and SYNCPAY_NEW_BIN may name directories with programs that are built already.
set -euo pipefail

tools=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
if [ $# -eq 0 ] || [[ $1 == -* ]]; then
  sed -n '2,6s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2
  case ${1:-} in -h | --help) exit 0 ;; *) exit 64 ;; esac
fi
# setup.sh changes the directory.
old=${SYNCPAY_OLD_BIN:+$(realpath -m "$SYNCPAY_OLD_BIN")}
new=${SYNCPAY_NEW_BIN:+$(realpath -m "$SYNCPAY_NEW_BIN")}
# shellcheck source=tools/building/setup.sh
source "$tools/building/setup.sh"

# build_commit HASH DIRECTORY: builds the programs of a commit. DIRECTORY exists only when all are.
build_commit() {
  local source=$PWD/.build/upgrade-source program
  say "Building ${1:0:8} without optimization; its programs are kept in $2."
  mkdir -p "$source" "$2.partial"
  find "$source" -mindepth 1 -maxdepth 1 ! -name .build ! -name Package.resolved -exec rm -rf {} +
  git archive "$1" | tar -xm -C "$source"
  for program in syncpayd syncpay syncpay-audit; do
    # The release configuration compiles a module in one piece, which is quicker than a debug build.
    building=$program CC=$tools/building/clang.sh build --package-path "$source" -c release "${common[@]}" \
      -Xswiftc -Onone -Xswiftc -assert-config -Xswiftc Release -Xswiftc -use-ld=lld --product "$program"
    strip -o "$2.partial/$program" "$source/.build/release/$program"
  done
  mv "$2.partial" "$2"
}

if [ -z "$old" ]; then
  commit=$(git rev-parse --quiet --verify "$1^{commit}") ||
    fail "'$1' is no commit of this repository; a shallow clone needs 'git fetch --unshallow'"
  old=$PWD/.build/upgrade/$commit
  [ -d "$old" ] || build_commit "$commit" "$old"
fi
if [ -z "$new" ]; then
  build_programs release syncpayd syncpay syncpay-audit
  new=$BIN
fi
shift

directory=$(mktemp -d "${TMPDIR:-/tmp}/syncpay-upgrade.XXXXXX")
status=0
python3 -B "$tools/checks/upgrade_test.py" --old "$old" --new "$new" --directory "$directory" "$@" ||
  status=$?
if [ "$status" -eq 0 ] || [ -z "$(ls -A "$directory")" ]; then
  rm -rf "$directory"
else
  say "The nodes' logs and data directories are in $directory."
fi
exit "$status"
