#!/usr/bin/env bash
# Tests the audit segment by segment: claims, joins, and Parquet with DuckDB. Installs what it needs.
#   tools/checks/test_segments.sh [--spark] [ARGUMENT FOR PYTEST]...
# --spark runs the jobs on a Spark with two executors instead, also from minio. SYNCPAY_OPERATIONS
# then sets the size of the log, such as 20000000. SYNCPAY_BIN may name built programs.
set -euo pipefail

# shellcheck source=tools/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../setup.sh"
[ -n "${SYNCPAY_BIN:-}" ] || build_release syncpayd syncpay syncpay-audit
BIN=$(realpath "${SYNCPAY_BIN:-$BIN}")

packages=(pytest==9.2.0 httpx==0.28.1 cryptography==51.0.1 pyarrow==27.0.0 numpy==2.4.6 duckdb==2.0.1)
environment=$PWD/.build/segments tests=Tests/Segments/test_segments.py
if [ "${1:-}" = --spark ]; then
  shift
  packages+=(pyspark==4.3.0 pandas==2.3.3)
  environment=$PWD/.build/spark tests=Tests/Segments/test_spark.py
  command -v java >/dev/null || install_packages default-jre-headless || fail "missing: java"
  conda_environment minio minio-server
fi
python_environment "$environment" "${packages[@]}"
# From a copy, because the build leaves files in the package's directory.
rm -rf "$environment/source" && cp -R tools/python "$environment/source"
"$environment/bin/pip" install --quiet --disable-pip-version-check --no-deps --force-reinstall \
  "$environment/source"

SYNCPAY_BIN=$BIN SYNCPAY_PYTHON_BIN=$environment/bin PYTHONPATH=$PWD/tools/checks:$PWD/Tests PYTHONDONTWRITEBYTECODE=1 \
  exec "$environment/bin/pytest" -q -p no:cacheprovider --tb=short "$tests" "$@"
