#!/usr/bin/env bash
# Runs the tests of the index with the oldest SQLite that we support, and with the newest of
# conda-forge. It needs the quick build with its tests, which tools/test.sh makes.
set -euo pipefail

# shellcheck source=tools/building/requirements.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/requirements.sh"
require sqlite
export SYNCPAY_BIN=$PWD/.build/quick
[ -x "$SYNCPAY_BIN/syncpayPackageTests.xctest" ] || fail "run tools/test.sh first"

for age in oldest newest; do
  # Only SQLite is replaced, and not the other libraries of its environment.
  folder=$PWD/.build/sqlite-$age/alone
  mkdir -p "$folder"
  ln -sf ../lib/libsqlite3.so.0 "$folder"
  [[ $(LD_LIBRARY_PATH=$folder ldd "$SYNCPAY_BIN/syncpayd") == *"$folder/libsqlite3.so.0"* ]] ||
    fail "the programs do not load the SQLite in $folder"
  say "test_sqlite: $(basename ".build/sqlite-$age"/conda-meta/*sqlite-*.json .json)"
  LD_LIBRARY_PATH=$folder "$SYNCPAY_BIN/syncpayPackageTests.xctest" --testing-library swift-testing \
    --filter 'SearchStoreTests|IndexWindowTests'
  # Other test files import Python's module sqlite3, which may need a newer library.
  LD_LIBRARY_PATH=$folder tools/checks/test_applications.sh -o python_files=test_index_recovery.py
done
