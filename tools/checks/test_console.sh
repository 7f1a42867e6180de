#!/usr/bin/env bash
# Tests the console in headless Chromium, on real nodes. Installs what it needs. Arguments go to pytest.
# SYNCPAY_BIN may name built programs. SYNCPAY_PICTURES may name a directory for pictures of all views.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"
require console
use_programs quick syncpayd syncpay syncpayd-wrong-clock
environment=$PWD/.build/console

# Chromium aborts its requests when another program changes an interface of its network.
SYNCPAY_BIN=$BIN PYTHONPATH=$PWD/tools/checks:$PWD/Tests PYTHONDONTWRITEBYTECODE=1 \
  exec tools/checks/own_network.sh "$environment/bin/pytest" -q \
  -p no:cacheprovider -p Applications.conftest --tb=short Tests/Console "$@"
