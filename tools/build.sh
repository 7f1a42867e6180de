#!/usr/bin/env bash
# Builds programs into .build/release, with the options that all scripts use:
#   tools/build.sh [PROGRAM]...   default: syncpayd syncpay syncpay-audit
set -euo pipefail

case ${1:-} in
  -h | --help) sed -n '2,3s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" && exit 0 ;;
esac

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/setup.sh"
build_release "$@"
say "The programs are in $BIN."
