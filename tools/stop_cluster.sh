#!/usr/bin/env bash
# Stops the loopback cluster: the processes named in run/*.pid. Builds nothing. Fails if a node is
# running and there is no syncpay command to stop it.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/.."
for syncpay in .build/{release,quick,debug}/syncpay "$(command -v syncpay || true)"; do
  if [ -x "$syncpay" ]; then
    exec "$syncpay" cluster stop "$@"
  fi
done

running=()
for file in run/*.pid; do
  pid=$(head -n 1 "$file" 2>/dev/null || true)
  if [[ "$pid" =~ ^[0-9]+$ ]] && [ "$(cat "/proc/$pid/comm" 2>/dev/null || true)" = syncpayd ]; then
    running+=("$(basename "$file" .pid) (pid $pid)")
  fi
done
if [ ${#running[@]} -gt 0 ]; then
  printf 'stop_cluster: still running: %s. Build syncpay or add it to PATH, then try again.\n' \
    "$(printf '%s, ' "${running[@]}" | sed 's/, $//')" >&2
  exit 1
fi
printf 'stop_cluster: no node of this directory is running.\n'
