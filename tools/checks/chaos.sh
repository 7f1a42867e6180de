#!/usr/bin/env bash
# chaos.sh [--minutes N] [--seed S]: runs a cluster under load with many kinds of faults on this
# machine, then audits it. N is 20 by default. Exit status 3 means that the machine lacks the
# required privileges. tools/checks/chaos.py describes the faults and the checks. SYNCPAY_BIN may
# name built programs.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"
if [ "$(id -u)" -ne 0 ]; then
  say "chaos.sh needs root for network namespaces, mounts and separate clocks. Nothing was run."
  exit 3
fi
require chaos
use_programs quick

directory=$(mktemp -d "${TMPDIR:-/tmp}/syncpay-chaos.XXXXXX")
status=0
python3 "$(dirname "${BASH_SOURCE[0]}")/chaos.py" --bin "$BIN" --directory "$directory" "$@" || status=$?
if [ "$status" -eq 0 ]; then rm -rf "$directory"; fi
exit "$status"
