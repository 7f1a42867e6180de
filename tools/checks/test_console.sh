#!/usr/bin/env bash
# Tests the console in headless Chromium, on real nodes. Installs what it needs. Arguments go to pytest.
# SYNCPAY_BIN may name built programs. SYNCPAY_PICTURES may name a directory for pictures of all views.
set -euo pipefail

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../setup.sh"
[ -n "${SYNCPAY_BIN:-}" ] || build_release syncpayd syncpay syncpayd-wrong-clock
BIN=$(realpath "${SYNCPAY_BIN:-$BIN}")

command -v chromium >/dev/null || install_packages chromium fonts-dejavu-core || fail "missing: chromium"
environment=$PWD/.build/console
python_environment "$environment" pytest==9.2.0 httpx==0.28.1 playwright==1.66.1 \
  axe-playwright-python==0.1.8

SYNCPAY_BIN=$BIN PYTHONPATH=$PWD/tools/checks:$PWD/Tests PYTHONDONTWRITEBYTECODE=1 exec "$environment/bin/pytest" -q \
  -p no:cacheprovider -p Applications.conftest --tb=short Tests/Console "$@"
