#!/usr/bin/env bash
# Uses the committed state as a new user would, from a git URL and in a temporary directory:
# tools/install.sh, the demo in an empty directory, and a package that reads a log with SyncpayKit.
# It also runs the packaged programs in a Debian 13 root. Builds from nothing, twice, and needs root.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
url=file://$scratch/syncpay.git
git init --quiet --bare --initial-branch main "$scratch/syncpay.git"
# The tag is for SwiftPM, which checks more of a dependency with a version than of a branch.
git push --quiet "$url" HEAD:refs/heads/main HEAD:refs/tags/999.0.0

git clone --quiet "$url" "$scratch/clone"
"$scratch/clone/tools/install.sh" "$scratch/prefix"
SYNCPAY_BIN=$scratch/prefix/bin "$scratch/clone/tools/package.sh" "$scratch/packages"
tools/checks/test_debian_13.sh "$scratch"/packages/*.deb
rm -rf "$scratch/clone"
mkdir "$scratch/empty"
env -i -C "$scratch/empty" "PATH=$scratch/prefix/bin" syncpay demo quick

mkdir -p "$scratch/reader/Sources/reader"
cat >"$scratch/reader/Package.swift" <<SWIFT
// swift-tools-version: 6.2
import PackageDescription

let kit = Target.Dependency.product(name: "SyncpayKit", package: "syncpay")
let package = Package(
  name: "reader", dependencies: [.package(url: "$url", from: "999.0.0")],
  targets: [.executableTarget(name: "reader", dependencies: [kit])])
SWIFT
cat >"$scratch/reader/Sources/reader/main.swift" <<'SWIFT'
import SyncpayKit

var cents: Int128 = 0
try PaymentLog(directories: [CommandLine.arguments[1]]).forEachPayment { payment in
  if payment.isApplied, payment.receiver == "dave" { cents += payment.minorUnits }
  return true
}
print(cents)
SWIFT
# Nothing that setup.sh exports may reach this build.
cents=$(env -i "PATH=$PATH" "HOME=$HOME" swift run --package-path "$scratch/reader" reader \
  "$scratch/empty/run/demo/node1/data")
# The demo sends one payment of 150.75 to dave six times.
[ "$cents" = 15075 ] || fail "the reader found $cents cents for dave instead of 15075"
say "The installed programs ran the demo, and another package read its log."
