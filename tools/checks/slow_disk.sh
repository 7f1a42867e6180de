#!/usr/bin/env bash
# slow_disk.sh [--reads N]: measures new payments beside repeated old ones on a slow disk.
# tools/checks/slow_disk.py describes how. Needs root.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"
use_programs release syncpayd syncpay-bench
exec python3 "$(dirname "${BASH_SOURCE[0]}")/slow_disk.py" --bin "$BIN" "$@"
