#!/usr/bin/env bash
# Builds optimized programs into .build/release:
#   tools/build.sh [--quick] [PROGRAM]...   default: syncpayd syncpay syncpay-audit
# --quick makes the build of the demo and the tests instead, in .build/quick.
set -euo pipefail

case ${1:-} in
  -h | --help) sed -n '2,4s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" && exit 0 ;;
esac

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
kind=release
if [ "${1:-}" = --quick ]; then kind=quick && shift; fi
build_programs "$kind" "$@"
say "The programs are in $PWD/.build/$kind."
