#!/usr/bin/env bash
# Builds the project's C code for aarch64, runs it under qemu-user, and compares its hashes with
# those of Python's hashlib. Checks correctness only: times under an emulator mean nothing.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"

install_system_packages arm || {
  skip "qemu-user or the libraries for aarch64 cannot be installed"
  exit 0
}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
clang --target=aarch64-linux-gnu -fuse-ld=lld -O2 -static -I Sources/Base/CSHA256/include \
  -I Sources/Base/CSipHash/include -I Sources/Base/CCacheLine \
  tools/checks/test_arm.c Sources/Base/CSHA256/*.c Sources/Base/CSipHash/*.c -o "$scratch/test"
qemu-aarch64 -cpu max "$scratch/test" >"$scratch/hashes"
python3 - "$scratch/hashes" <<'PYTHON'
import hashlib, sys
lines = [line.split() for line in open(sys.argv[1])]
for digest, message in lines:
    if hashlib.sha256(bytes.fromhex(message)).hexdigest() != digest:
        sys.exit(f"wrong hash of {message}")
print(f"aarch64: all {len(lines)} hashes are right.")
PYTHON
