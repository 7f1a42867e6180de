#!/usr/bin/env bash
# The checks that are too slow for CI, with the optimized programs. Run them before a release:
#   tools/test_slow.sh [CHECK]...   default: all, which takes hours on 2 cores
#     optimized   all Swift tests, at their full sizes
#     debug     all Swift tests in a debug build
#     worlds    2,000 simulated clusters with new seeds, and 1,000 clocks
#     chaos     10 minutes of faults on real nodes; needs root
#     fuzz      one minute for each decoder
#     upgrade   a rolling upgrade from each release since 1.0.0
#     applications   all tests of tools/checks/test_applications.sh, also those marked as slow
#     released   each release's own client tests, against the present clients
#     gateway   all clients behind a gateway that fails at random, with 20 new seeds
#     clients   payments by real HTTP clients, directly and through nginx
#     install   a fresh clone: installation, the demo, a package that uses SyncpayKit
#     deployment   the package, the image, and clusters from them; needs root
#     spark     the audit on Spark with two executors, also from an S3-compatible store
#     figures   every section of tools/evaluate.sh at a tiny size
set -euo pipefail

usage() { sed -n '2,17s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
all=(optimized debug worlds chaos fuzz upgrade applications released gateway clients install deployment spark figures)
for check in "$@"; do
  case $check in -h | --help) usage && exit 0 ;; esac
  [[ " ${all[*]} " == *" $check "* ]] || { usage >&2 && exit 64; }
done
[ $# -gt 0 ] || set -- "${all[@]}"

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/setup.sh"

# optimized COMMAND...: runs a check with the optimized programs.
optimized() {
  use_programs release syncpayd syncpay syncpay-audit syncpayd-wrong-clock
  SYNCPAY_BIN=$BIN "$@"
}

for check in "$@"; do
  case $check in
    optimized) tools/test.sh --optimized ;;
    debug) tools/test.sh --debug ;;
    worlds)
      use_programs release syncpay-sim
      first=$(($(od -An -N4 -tu4 /dev/urandom)))
      "$BIN/syncpay-sim" --seeds "$first..$((first + 1999))"
      "$BIN/syncpay-sim" clocks --seeds 1..1000
      ;;
    chaos) optimized tools/checks/chaos.sh --minutes 10 ;;
    fuzz) tools/checks/fuzz.sh all 60 ;;
    upgrade)
      for commit in f1c1077d d0bd516b 484cbf6a d4bd6a75 9c4771c7; do tools/upgrade_test.sh "$commit"; done
      ;;
    applications) optimized tools/checks/test_applications.sh -m '' ;;
    released) optimized tools/checks/test_released_clients.sh ;;
    gateway)
      GATEWAY_SEEDS=$(od -An -N80 -tu4 /dev/urandom) \
        optimized tools/checks/test_applications.sh --numprocesses 3 -k faulty_gateway
      ;;
    clients) optimized tools/checks/test_clients.sh ;;
    install) tools/checks/test_install.sh ;;
    deployment) tools/checks/test_deployment.sh --slow ;;
    spark) tools/checks/test_segments.sh --spark ;;
    figures) tools/evaluate.sh --quick ;;
  esac
  say "test_slow: $check passed after $SECONDS s."
done
