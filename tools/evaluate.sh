#!/usr/bin/env bash
# Measures syncpay, etcd and PostgreSQL on this machine, and writes the tables and plots of the
# benchmarks page. Builds and installs what it needs. --help lists the options.
# SYNCPAY_BIN may name built programs.
set -euo pipefail

caller=$PWD
# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"
root=$PWD

# without_service PACKAGE...: installs packages whose services must not start.
without_service() {
  local policy=/usr/sbin/policy-rc.d made=no status=0
  if [ ! -e "$policy" ] && printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null; then
    as_root chmod +x "$policy"
    made=yes
  fi
  install_packages "$@" || status=$?
  if [ "$made" = yes ]; then as_root rm -f "$policy"; fi
  return "$status"
}

environment=$root/.build/plots
python_environment "$environment" matplotlib==3.11.2 h11==0.16.0 cryptography==51.0.1 \
  asyncpg==0.32.0 psycopg==3.3.11 psycopg-binary==3.3.11 psycopg-pool==3.3.4
if [[ " $* " != *" --help "* && " $* " != *" -h "* ]]; then
  type etcd h2load >/dev/null 2>&1 || without_service etcd-server nghttp2-client ||
    fail "missing: etcd-server, nghttp2-client"
  compgen -G '/usr/lib/postgresql/*/bin/pg_basebackup' >/dev/null || without_service postgresql ||
    fail "missing: postgresql"
  require languages
  use_programs release syncpayd syncpay syncpay-audit syncpay-bench syncpay-sim
fi

ulimit -n "$(ulimit -Hn)" # For 5,000 clients.
cd "$caller"
SYNCPAY_BIN=${BIN:-} PYTHONPATH=$root/tools:$root/tools/checks:$root/tools/python \
  PYTHONDONTWRITEBYTECODE=1 exec "$environment/bin/python" -m evaluation "$@"
