#!/usr/bin/env bash
# bench_peers.sh [--rounds N] [--seconds N] [--plot FILE]: measures syncpay, etcd and PostgreSQL in
# turn on this machine, each with three replicas, and prints a table. tools/bench_peers.py describes
# how. A system whose packages cannot be installed is left out.
set -euo pipefail

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/setup.sh"

has_etcd() { command -v etcd >/dev/null && command -v h2load >/dev/null; }
has_postgres() { compgen -G "/usr/lib/postgresql/*/bin/pg_basebackup" >/dev/null; }

# without_service PACKAGE...: installs packages whose services must not start.
without_service() {
  local policy=/usr/sbin/policy-rc.d made=no status=0
  if [ "$(id -u)" -eq 0 ] && [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod +x "$policy"
    made=yes
  fi
  install_packages "$@" || status=$?
  if [ "$made" = yes ]; then rm -f "$policy"; fi
  return "$status"
}

peers=(syncpay)
if has_etcd || without_service etcd-server nghttp2-client; then
  peers+=(etcd)
else
  say "bench_peers: etcd-server and nghttp2-client cannot be installed; etcd is left out."
fi
if has_postgres || without_service postgresql; then
  peers+=(postgres)
else
  say "bench_peers: postgresql cannot be installed; PostgreSQL is left out."
fi
build_release syncpayd syncpay syncpay-bench
exec python3 "$(dirname "${BASH_SOURCE[0]}")/bench_peers.py" --bin "$BIN" "$@" "${peers[@]}"
