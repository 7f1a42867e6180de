#!/usr/bin/env bash
# Makes the commit that is checked out a release: writes its data, its names and its interfaces
# to data/tests/released/COMMIT*. Its names and interfaces replace those of the release before. Commit that.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"

[ $# -eq 0 ] || fail "add_release.sh takes no argument; check out the commit of the release"
[ -z "$(git status --porcelain)" ] || fail "the working tree has changes; commit them first"
commit=$(git rev-parse --short=8 HEAD)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
SYNCPAY_WRITE_RELEASE=$scratch/$commit tools/test.sh --filter Released --filter StoredDataTests
SYNCPAY_WRITE_RELEASE=$scratch/$commit tools/checks/test_applications.sh -k public_names
cp data/openapi.json "$scratch/$commit-openapi.json"
rm data/tests/released/*{.txt,api,-openapi.json}
cp "$scratch/$commit"* data/tests/released
say "Wrote data/tests/released/$commit*. Follow 'Add a release' in HowToChange.md, and raise the"
say "version in Sources/Base/Bytes/Release.swift, in the packages of the clients, in the chart, and in"
say "the guides' name of the image."
