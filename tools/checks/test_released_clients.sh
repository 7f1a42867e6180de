#!/usr/bin/env bash
# Runs each release's own tests of its clients against the present clients and programs. That finds
# changes of behaviour, which the lists of released names do not. It needs the git history.
# Arguments go to pytest. SYNCPAY_BIN may name built programs.
set -euo pipefail

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../setup.sh"
require applications languages wheels
use_programs quick

# The first pattern is for tests that read their own version's source. The second expects a refusal after a
# proxy's 413, which is a corrected result that the upgrade steps name.
excluded='the_ledgers_codes or (long and list)'

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for names in data/released/*.python-api; do
  commit=$(basename "$names" .python-api)
  root=$work/$commit
  mkdir "$root"
  git archive "$commit" Tests/Applications | tar -x -C "$root"
  ln -s "$PWD"/{.build,LICENSE,Sources,data,tools} "$root"
  # Linking a Swift program depends on the layout of the build, so the present function does it.
  sed -n '/^def swift_program/,/^    return/p' Tests/Applications/conftest.py >>"$root/Tests/Applications/conftest.py"
  # A single node now counts by its own clock, which is a corrected result that the upgrade steps name.
  find "$root/Tests" -name 'calls*' -type f -exec sed -i '/[bB]alanceAt/s/"-6.50"/"0.00"/' {} +
  mapfile -t tests < <(find "$root/Tests" -name 'test_python_*.py' -o -name test_clients.py -o -name test_languages.py)
  say "The client tests of $commit:"
  SYNCPAY_BIN=$BIN PATH=$PWD/.build/applications/bin:$PATH PYTHONDONTWRITEBYTECODE=1 \
    PYTHONPATH=$PWD/tools:$PWD/tools/checks:$PWD/tools/python \
    pytest -q -p no:cacheprovider --tb=short -o markers=slow -k "not ($excluded)" "${tests[@]}" "$@"
done
