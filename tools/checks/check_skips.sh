#!/usr/bin/env bash
# Reads the output of tests, and prints its lines about skipped or cancelled checks. With CI=true
# the exit status is 1 if one of them has none of the reasons in .ci/allowed-skips.
set -euo pipefail

allowed=$(grep -v -e '^#' -e '^$' "$(dirname "${BASH_SOURCE[0]}")/../../.ci/allowed-skips")
status=0
while IFS= read -r line; do
  if [ "${CI:-}" = true ] && ! grep -qE -e "$allowed" <<<"$line"; then
    printf 'error: not allowed with CI=true: %s\n' "$line"
    status=1
  else
    printf '%s\n' "$line"
  fi
done < <(grep -a -e '^➜ ' -e 'skipped: ' || true)
exit "$status"
