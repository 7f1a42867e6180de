#!/usr/bin/env bash
# Tests the units, the alerts, the dashboard, the compose file, the chart and the steps of a release.
#   tools/checks/test_deployment.sh [--slow] [ARGUMENT OF PYTEST]...
# --slow needs root: it also runs the package, the image and their clusters in Debian root file systems.
# SYNCPAY_BIN may name built programs.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"
require deployment
home=$PWD/.build/deployment

kind=quick tests=(Tests/Deployment --ignore Tests/Deployment/slow)
if [ "${1:-}" = --slow ]; then
  shift
  kind=release tests=(Tests/Deployment)
  [ "$(id -u)" -eq 0 ] || fail "--slow needs root"
  SYNCPAY_STORE=minio require images store
  if ! grep -qs '^Package: postgresql-client$' "$home/debian/var/lib/dpkg/status"; then
    say "test_deployment: making a Debian root file system in $home/debian"
    rm -rf --one-file-system "$home"/debian{,.partial}
    unshare --mount debootstrap --variant=minbase \
      --include=systemd,adduser,tzdata,ca-certificates,python3-venv,postgresql-client \
      bookworm "$home/debian.partial" >"$home/debootstrap.log"
    # Its hosts have no network, so apt must know no package that ours recommends.
    rm -f "$home"/debian.partial/var/lib/apt/lists/*_*
    mv "$home/debian.partial" "$home/debian"
  fi
fi
use_programs "$kind"
PATH=$home/python/bin:$BIN:$PATH:$home/conda/bin:$PWD/.build/monitor-tools/root/usr/bin
PATH=$PATH:$PWD/.build/registry/root/usr/bin

SYNCPAY_BIN=$BIN PYTHONPATH=$PWD/tools/checks:$PWD/Tests:$PWD/Tests/Deployment PYTHONDONTWRITEBYTECODE=1 \
  exec pytest -q -p no:cacheprovider \
  -p Applications.conftest --tb=short -o tmp_path_retention_policy=failed "${tests[@]}" "$@"
