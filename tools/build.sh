#!/usr/bin/env bash
# Builds optimized programs into .build/release:
#   tools/build.sh [--quick] [PROGRAM]...   default: syncpayd syncpay syncpay-audit
# --quick makes the build of the demo and the tests instead, in .build/quick.
set -euo pipefail

case ${1:-} in
  -h | --help) sed -n '2,4s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" && exit 0 ;;
esac

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"
kind=release programs=()
for word in "$@"; do
  if [ "$word" = --quick ]; then
    kind=quick
  elif [[ $word == syncpay* && (-d Sources/Commands/$word || -d Sources/Development/$word) ]]; then
    programs+=("$word")
  else
    say "build: $word is neither --quick nor one of: $(basename -a Sources/*/syncpay* | xargs)" && exit 64
  fi
done
build_programs "$kind" "${programs[@]}"
say "The programs are in $PWD/.build/$kind."
