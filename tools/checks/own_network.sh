#!/usr/bin/env bash
# Runs a command in a network namespace that has only a loopback interface, so that no other process
# can take its ports. Without the permission to make one, it runs the command in the host's network.
set -euo pipefail

if ip=$(PATH=$PATH:/usr/sbin:/sbin command -v ip) && unshare --net "$ip" link set lo up 2>/dev/null; then
  # shellcheck disable=SC2016
  exec unshare --net sh -c '"$0" link set lo up && exec "$@"' "$ip" "$@"
fi
exec "$@"
