#!/usr/bin/env bash
# Tests what applications use, with its real counterparts: the OpenAPI document with schemathesis and
# a generated client, the clients from outside the checkout, and the relays with the verifier of
# Standard Webhooks and with PostgreSQL, and statements and books with hledger and readers of ISO 20022,
# witnesses with one of another make, and backups with MinIO (or SYNCPAY_STORE=seaweedfs).
# Installs these. Arguments go to pytest.
# SYNCPAY_BIN may name built programs.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"
require applications languages wheels store segments
use_programs quick syncpayd syncpay syncpay-audit syncpayd-wrong-clock
[ -n "${SYNCPAY_BIN:-}" ] || building=SyncpayKit build_kind quick --target SyncpayKit
environment=$PWD/.build/applications
# Most tests wait for nodes, so the whole suite runs several files at a time.
[ $# -gt 0 ] || set -- --numprocesses "${SYNCPAY_TEST_JOBS:-3}" --dist loadfile

AWS_EC2_METADATA_DISABLED=true SYNCPAY_BIN=$BIN PATH=$environment/bin:$PATH \
  PYTHONPATH=$PWD/tools:$PWD/tools/checks:$PWD/tools/python \
  PYTHONDONTWRITEBYTECODE=1 exec pytest -q -p no:cacheprovider --tb=short -o markers=slow \
  -m 'not slow' Tests/Applications "$@"
