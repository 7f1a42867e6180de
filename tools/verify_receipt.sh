#!/usr/bin/env bash
# Writes tools/verify_receipt.html, a single file that verifies receipts without a network.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")"
sed '/^<script type="module">$/r ../Sources/Node/Console/Web/evidence.js' building/verify_receipt.html.in \
  >"verify_receipt.html.$$"
mv "verify_receipt.html.$$" verify_receipt.html
