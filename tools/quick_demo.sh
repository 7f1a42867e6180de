#!/usr/bin/env bash
# A demonstration of half a minute: three nodes, payments, a leader killed under load, and an audit.
# It makes the quick build, which the tests use too. Arguments are passed to 'syncpay demo quick'.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"
# The last one is the node with a wrong clock.
build_programs quick syncpayd syncpay syncpay-audit syncpayd-wrong-clock
exec "$BIN/syncpay" demo quick "$@"
