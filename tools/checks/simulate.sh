#!/usr/bin/env bash
# Simulates whole clusters and clocks from fixed and from new seeds, and then the canaries (deliberate
# bugs), each of which must be found within 500 seeds. A failure prints its seed and writes a directory
# with its files. SYNCPAY_BIN may name built programs. Others than optimized ones get few seeds and
# only the first four canaries, because the whole takes them more than half an hour.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"
use_programs quick syncpay-sim

bundles=${SYNCPAY_SIM_BUNDLES:-${TMPDIR:-/tmp}/syncpay-sim-failures}
simulate() { "$BIN/syncpay-sim" --bundles "$bundles" "$@"; }

canaries=(
  fsync-skipped deduplication-off answered-before-commit group-applied-in-part
  vote-not-persisted commit-of-earlier-term old-ids-forgotten wrong-file-searched ceiling-unchecked
  expired-early refunded-again dated-into-closed-day
  damage-taken-for-absence lost-disk-admitted presence-counts-alone bound-too-small
  down-member-counted level-not-awaited second-ledger
  retry-confirmed-alone restore-mark-ignored outdated-node-votes
  stalled-leader-stays slow-leader-resigns votes-split backlog-repeated bytes-unlimited
  late-leader-stays election-hurried hung-node-campaigns slow-start-remembered idle-leader-followed
  any-delay-excused slow-follower-ready slow-reads-dropped
  digests-ignored unproven-append-ignored mark-committed-by-index
)
worlds=50 clocks=100
if [[ $("$BIN/syncpay-sim" --version) == *' build]'* ]]; then
  worlds=4 clocks=5 canaries=("${canaries[@]:0:4}")
fi

say "Simulating $((3 * worlds)) worlds with fixed seeds."
simulate --seeds "1..$((3 * worlds))"
fresh=$(($(od -An -N4 -tu4 /dev/urandom)))
say "Simulating $worlds worlds with new seeds, from $fresh."
simulate --seeds "$fresh..$((fresh + worlds - 1))"

say "Simulating $((3 * clocks)) clocks with chrony's scenario and limits, and as many in random scenarios."
simulate_clocks() { "$BIN/syncpay-sim" clocks "$@"; }
simulate_clocks --seeds "1..$((2 * clocks))"
simulate_clocks --seeds "1..$clocks" --servers 5 --false-servers 2
simulate_clocks --seeds "$fresh..$((fresh + 3 * clocks - 1))" --world drawn

for canary in "${canaries[@]}"; do
  say "Checking that the deliberate bug '$canary' is found."
  status=0
  log=$(simulate --seeds 1..500 --failures 1 --canary "$canary" 2>&1) || status=$?
  if [ "$status" -ne 1 ]; then
    say "$log"
    fail "the deliberate bug '$canary' was not found (status $status)"
  fi
  seed=$(sed -n 's/^seed \([0-9]*\) FAILED.*/\1/p' <<<"$log" | head -n 1)
  simulate --seed "$seed" --canary "$canary" --control >/dev/null ||
    fail "the world of seed $seed also fails without the deliberate bug '$canary'"
done
rm -rf "$bundles"
say "No world had a violation, and every deliberate bug was found."
