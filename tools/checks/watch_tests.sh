#!/usr/bin/env bash
# Runs a program of swift-testing and prints its output:
#   tools/checks/watch_tests.sh COMMAND...
# If it prints nothing for SYNCPAY_TEST_SILENCE seconds (600), it is killed with the processes that it
# started, the tests that have not ended are named, and the exit status is 124.
# If SYNCPAY_TEST_TIMES names a file, each test adds a line to it: the seconds of processor time since
# the test before, also of the children that have ended, the seconds that it took, and its name.
set -euo pipefail

limit=${SYNCPAY_TEST_SILENCE:-600}
scratch=$(mktemp -d)
mkfifo "$scratch/output"
# A process group of its own, but the same session: the kernel shares processors among sessions.
set -m
"$@" </dev/null >"$scratch/output" 2>&1 &
group=$!
set +m
trap 'kill -KILL -- "-$group" 2>/dev/null || true; rm -rf "$scratch"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

declare -A running=()
started='^◇ Test (.*) started\.$'
ended='^(✔|✘|➜) Test (.*) (passed|failed|was cancelled) after ([0-9.]*)'
ended_cases='^(.*) with [0-9]+ test cases?$'
ticks_before=0
note_times() {
  local fields ticks
  read -ra fields 2>/dev/null <"/proc/$group/stat" || return 0
  ticks=$((fields[13] + fields[14] + fields[15] + fields[16] - ticks_before))
  ticks_before=$((ticks_before + ticks))
  printf '%d.%02d\t%s\t%s\n' $((ticks / 100)) $((ticks % 100)) "$1" "$2" >>"$SYNCPAY_TEST_TIMES"
}

while true; do
  status=0
  IFS= read -r -t "$limit" line || status=$?
  if [ "$status" -eq 0 ] || [ -n "$line" ]; then printf '%s\n' "$line"; fi
  [ "$status" -eq 0 ] || break
  if [[ $line =~ $started ]]; then
    name=${BASH_REMATCH[1]}
    # Tests of different suites can have one name.
    [[ $name == run || $name == 'case passing '* ]] || running[$name]+=x
  elif [[ $line =~ $ended ]]; then
    name=${BASH_REMATCH[2]}
    [ -z "${SYNCPAY_TEST_TIMES:-}" ] || note_times "${BASH_REMATCH[4]}" "$name"
    if [[ $name =~ $ended_cases ]]; then name=${BASH_REMATCH[1]}; fi
    marks=${running[$name]:-}
    running[$name]=${marks%x}
  fi
done <"$scratch/output"

# A status above 128 is the timeout.
if [ "$status" -gt 128 ]; then
  printf 'error: the tests printed nothing for %s s, and were killed\n' "$limit"
  for name in "${!running[@]}"; do
    [ -z "${running[$name]}" ] || printf 'error: the test %s did not end\n' "$name"
  done
  # swift-testing waits for any child, and gets no further than one that is not its own.
  { grep -shE "^[0-9]+ \(.*\) Z $group " /proc/[0-9]*/stat || true; } |
    sed -E 's/(.*\)) Z .*/error: the child \1 has ended and was not collected, which blocks exit tests/'
  exit 124
fi
wait "$group"
