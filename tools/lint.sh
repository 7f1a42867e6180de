#!/usr/bin/env bash
# Runs the linters: swift format; tsc and eslint for the console; tsc, biome and golangci-lint for the
# clients; actionlint; shellcheck, ruff, and mypy --strict outside Tests.
# The last three skip the files in .ci/unlinted. Installs what is missing.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"

environment=.build/lint

# checked ENDING: prints the project's files with this ending, without those in .ci/unlinted.
checked() {
  find .ci Sources Tests data tools -type f -name "*.$1" | sort | grep -vxFf .ci/unlinted || true
}

mapfile -t shell < <(checked sh)
mapfile -t python < <(checked py)
mapfile -t typed < <(checked py | grep -v '^Tests/')
require lint languages

status=0
shellcheck --external-sources "${shell[@]}" || status=1
if [ ${#python[@]} -gt 0 ]; then
  "$environment/bin/ruff" check --quiet --no-cache --line-length 100 --extend-select E,W,I,B,UP \
    "${python[@]}" || status=1
fi
if [ ${#typed[@]} -gt 0 ]; then
  "$environment/bin/mypy" --config-file .ci/mypy.ini --strict --follow-imports silent \
    --cache-dir "$environment/cache" "${typed[@]}" || status=1
fi
tsc -p Sources/Node/Console || status=1
# Debian's eslint needs the path if node is not Debian's.
NODE_PATH=/usr/share/nodejs eslint --format unix --no-eslintrc -c Sources/Node/Console/eslintrc.json \
  Sources/Node/Console/Web || status=1
tsc -p tools/typescript --noEmit || status=1
biome ci --colors=off --config-path=.ci/biome.json tools/typescript/src/*.ts Tests/Applications/drivers/*.mjs \
  tools/evaluation/callers/*.mjs >.build/biome.log 2>&1 || { cat .build/biome.log >&2 && status=1; }
for module in tools/go tools/evaluation/callers Tests/Applications/drivers/go; do
  (cd "$module" && golangci-lint run --show-stats=false && gofmt -d .) || status=1
done
actionlint .github/workflows/*.yml || status=1
swift format lint --strict --parallel -r Sources Tests Package.swift || status=1
[ "$status" -ne 0 ] || say "The linters found nothing."
exit "$status"
