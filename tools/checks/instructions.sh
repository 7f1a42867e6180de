#!/usr/bin/env bash
# Counts the instructions of each step that a payment takes: tools/checks/instructions.sh [--toy] [FILE]
#
# Unlike times, counts hardly change from run to run, so they show small changes of the code.
# Needs valgrind, whose processor has AVX2 but no SHA instructions: steps that hash take
# fewer instructions on most servers. Writes a table to FILE (default: data/tests/instructions.txt).
# SYNCPAY_BIN may name a directory with syncpay-bench; otherwise it is built.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"

events=65536
batch=8192
options=(--runs 1)
if [ "${1:-}" = --toy ]; then
  shift
  events=2000
  batch=500
  options+=(--toy)
fi
file=${1:-data/tests/instructions.txt}

command -v valgrind >/dev/null || install_packages valgrind ||
  fail "valgrind is not installed"
use_programs release syncpay-bench
program=$BIN/syncpay-bench
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# Valgrind cannot read the compiler's debug information; the symbols are enough.
strip --strip-debug -o "$scratch/syncpay-bench" "$program"

# profile NAME ARGUMENT...: runs the benchmarks under callgrind; the functions' inclusive counts are
# then in NAME.
profile() {
  local name=$scratch/$1
  shift
  valgrind --tool=callgrind --callgrind-out-file="$name.out" "$scratch/syncpay-bench" "$@" >"$name.log" 2>&1 || {
    tail -n 20 "$name.log" >&2
    fail "the benchmark failed under valgrind"
  }
  callgrind_annotate --inclusive=yes --threshold=100 "$name.out" >"$name"
}

# count NAME PATTERN: instructions for each payment of the first function that matches.
count() {
  awk -v pattern="$2" -v events="$events" '
    $0 ~ pattern { gsub(",", "", $1); printf "%.0f\n", $1 / events; found = 1; exit }
    END { if (!found) exit 1 }' "$scratch/$1" || fail "$2 was not found in the profile"
}

profile budget budget --events "$events" --batch "$batch" "${options[@]}"
profile merge merge --without-sort --events "$events" "${options[@]}"
# It merges 3 and 16 sources, each without and with reordering. The table has the mean.
merged=$(count merge "MergeCaseV3run")

{
  printf 'Instructions for each payment; %s payments in batches of %s.\n' "$events" "$batch"
  for stage in request accept build open apply join append seal; do
    printf '%-8s %8s\n' "$stage" "$(count budget "BudgetPass[^ ]*V[0-9]+$stage")"
  done
  printf '%-8s %8s\n' merge $((merged / 4))
} >"$scratch/table"
mkdir -p "$(dirname "$file")"
cp "$scratch/table" "$file"
cat "$file"
