#!/usr/bin/env bash
# Tests the audit segment by segment: claims, joins, and Parquet with DuckDB. Installs what it needs.
#   tools/checks/test_segments.sh [--spark] [ARGUMENT FOR PYTEST]...
# --spark runs the jobs on a Spark with two executors instead, also from minio. SYNCPAY_OPERATIONS
# then sets the size of the log, such as 20000000. SYNCPAY_BIN may name built programs.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"

environment=$PWD/.build/segments tests=Tests/Segments/test_segments.py
if [ "${1:-}" = --spark ]; then
  shift
  environment=$PWD/.build/spark tests=Tests/Segments/test_spark.py
  SYNCPAY_STORE=minio require spark store
  use_programs release
else
  require segments
  use_programs quick
fi
# From a copy, because the build leaves files in the package's directory.
rm -rf "$environment/source" && cp -R tools/python "$environment/source"
"$environment/bin/pip" install --quiet --disable-pip-version-check --no-deps --force-reinstall \
  "$environment/source"

SYNCPAY_BIN=$BIN SYNCPAY_PYTHON_BIN=$environment/bin PYTHONPATH=$PWD/tools/checks:$PWD/Tests PYTHONDONTWRITEBYTECODE=1 \
  exec "$environment/bin/pytest" -q -p no:cacheprovider --tb=short "$tests" "$@"
