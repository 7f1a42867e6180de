#!/usr/bin/env bash
# Simulates whole clusters: 150 fixed seeds, 50 new ones, and the canaries (deliberate bugs), each
# of which must be found within 200 seeds. A failure prints its seed and writes a directory with its
# files. SYNCPAY_BIN may name built programs.
set -euo pipefail

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../setup.sh"
use_programs quick syncpay-sim

bundles=${SYNCPAY_SIM_BUNDLES:-${TMPDIR:-/tmp}/syncpay-sim-failures}
simulate() { "$BIN/syncpay-sim" --bundles "$bundles" "$@"; }

say "Simulating 150 worlds with fixed seeds."
simulate --seeds 1..150
fresh=$(($(od -An -N4 -tu4 /dev/urandom)))
say "Simulating 50 worlds with new seeds, from $fresh."
simulate --seeds "$fresh..$((fresh + 49))"

say "Simulating 300 clocks with chrony's scenario and limits, and 300 in random scenarios."
simulate_clocks() { "$BIN/syncpay-sim" clocks "$@"; }
simulate_clocks --seeds 1..200
simulate_clocks --seeds 1..100 --servers 5 --false-servers 2
simulate_clocks --seeds "$fresh..$((fresh + 299))" --world drawn

for canary in vote-not-persisted commit-of-earlier-term fsync-skipped deduplication-off \
  old-ids-forgotten wrong-file-searched ceiling-unchecked group-applied-in-part expired-early refunded-again \
  dated-into-closed-day \
  damage-taken-for-absence lost-disk-admitted presence-counts-alone bound-too-small answered-before-commit \
  down-member-counted level-not-awaited second-ledger \
  equal-index-trusted retry-confirmed-alone restore-mark-ignored; do
  say "Checking that the deliberate bug '$canary' is found."
  status=0
  log=$(simulate --seeds 1..200 --failures 1 --canary "$canary" 2>&1) || status=$?
  if [ "$status" -ne 1 ]; then
    say "$log"
    fail "the deliberate bug '$canary' was not found (status $status)"
  fi
done
rm -rf "$bundles"
say "No world had a violation, and every deliberate bug was found."
