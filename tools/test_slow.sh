#!/usr/bin/env bash
# The checks that are too slow for CI. They share one optimized build, and all of them run even if
# one fails. The output of each is kept in .build/slow, and a table of results comes last.
#   tools/test_slow.sh [GROUP]...   default: all, which takes hours on 2 cores
#     optimized   all Swift tests, at their full sizes, and 500 new ledgers against the model
#     debug     all Swift tests in a debug build
#     worlds    2,000 simulated clusters with new seeds, 1,000 clocks, and tools/checks/simulate.sh
#     chaos     10 minutes of faults on real nodes; needs root
#     fuzz      one minute for each decoder
#     upgrade   a rolling upgrade from the last release
#     applications   all tests of tools/checks/test_applications.sh, also those marked as slow
#     gateway   all clients behind a gateway that fails at random, with 20 new seeds
#     clients   payments by real HTTP clients, directly and through nginx
#     install   a fresh clone: installation, the demo, the package on Debian 13, SyncpayKit; needs root
#     deployment   the package, the image, and clusters from them; needs root
#     spark     the audit on Spark with two executors, also from an S3-compatible store
#     figures   every section of tools/evaluate.sh at a tiny size
set -euo pipefail

usage() { sed -n '2,17s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
all=(optimized debug worlds chaos fuzz upgrade applications gateway clients install deployment spark figures)
for check in "$@"; do
  case $check in -h | --help) usage && exit 0 ;; esac
  [[ $check != *" "* && " ${all[*]} " == *" $check "* ]] || { usage >&2 && exit 64; }
done
[ $# -gt 0 ] || set -- "${all[@]}"

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"

logs=.build/slow
mkdir -p "$logs"
rm -f "$logs/built"

# optimized COMMAND...: runs a command with the optimized programs, which are built only once.
optimized() {
  if [ -z "${SYNCPAY_BIN:-}" ] && [ ! -e "$logs/built" ]; then
    building=programs build_kind release
    touch "$logs/built"
  fi
  SYNCPAY_BIN=${SYNCPAY_BIN:-$PWD/.build/release} "$@"
}

simulate() {
  local first=$(($(od -An -N4 -tu4 /dev/urandom)))
  "$SYNCPAY_BIN/syncpay-sim" --seeds "$first..$((first + 1999))"
  "$SYNCPAY_BIN/syncpay-sim" clocks --seeds 1..1000
  tools/checks/simulate.sh
}

upgrade() {
  SYNCPAY_NEW_BIN=$SYNCPAY_BIN tools/checks/upgrade_test.sh "$(basename data/tests/released/*.txt .txt)"
}

run_group() {
  local parallel=(--numprocesses "${SYNCPAY_TEST_JOBS:-3}")
  case $1 in
    optimized) SYNCPAY_FRESH_WORLDS=500 tools/test.sh --optimized ;;
    debug) tools/test.sh --debug ;;
    worlds) optimized simulate ;;
    chaos) optimized tools/checks/chaos.sh --minutes 10 ;;
    fuzz) tools/checks/fuzz.sh all 60 ;;
    upgrade) optimized upgrade ;;
    applications) optimized tools/checks/test_applications.sh "${parallel[@]}" --dist loadfile -m '' ;;
    gateway)
      GATEWAY_SEEDS=$(od -An -N80 -tu4 /dev/urandom) \
        optimized tools/checks/test_applications.sh "${parallel[@]}" -k faulty_gateway
      ;;
    clients) optimized tools/checks/test_clients.sh ;;
    install) tools/checks/test_install.sh ;;
    deployment) optimized tools/checks/test_deployment.sh --slow ;;
    spark) optimized tools/checks/test_segments.sh --spark ;;
    figures) optimized tools/evaluate.sh --quick ;;
  esac
}

table=('| group | commit | seconds | result |' '| --- | --- | ---: | --- |')
failed=0
trap 'exit 130' INT
for group in "$@"; do
  commit=$(git describe --always --dirty --abbrev=8 --exclude '*' 2>/dev/null || echo unknown)
  started=$SECONDS result=passed
  # A command before || would ignore the failures inside it, so the group runs in a subshell instead.
  set +e
  (
    set -e
    run_group "$group"
  ) 2>&1 | tee "$logs/$group.log"
  status=$?
  set -e
  [ "$status" -eq 0 ] || failed=1 result="failed with status $status; see $logs/$group.log"
  table+=("| $group | $commit | $((SECONDS - started)) | $result |")
done
printf '%s\n' '' "${table[@]}" | tee -a "${GITHUB_STEP_SUMMARY:-/dev/null}"
[ "$failed" -eq 0 ]
