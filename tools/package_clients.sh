#!/usr/bin/env bash
# Makes the packages of the clients for Python, TypeScript and Go. It needs no Swift.
#   tools/package_clients.sh [DIRECTORY]   default: .build/packages
# SYNCPAY_REPOSITORY is the URL of the source, which the packages then name.
set -euo pipefail

usage() { sed -n '2,4s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
case ${1:-} in
  -h | --help) usage && exit 0 ;;
  -*) usage >&2 && exit 64 ;;
esac
[ $# -le 1 ] || { usage >&2 && exit 64; }
# Before requirements.sh changes the directory.
output=${1:+$(realpath -m -- "$1")}

# shellcheck source=tools/building/requirements.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/requirements.sh"
output=${output:-$PWD/.build/packages}
require wheels
version=$(project_version)
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$output" "$work/package"

# From a copy, because the build leaves files in the package's directory.
cp -R tools/python "$work" && cp LICENSE "$work/python"
if [ -n "${SYNCPAY_REPOSITORY:-}" ]; then
  printf '\n[project.urls]\nSource = "%s"\n' "$SYNCPAY_REPOSITORY" >>"$work/python/pyproject.toml"
fi
# A warning of setuptools announces a build that will fail, so it is an error.
env -u PYTHONDONTWRITEBYTECODE .build/wheels/bin/pip wheel --verbose --disable-pip-version-check --no-deps --no-build-isolation \
  --wheel-dir "$output" "$work/python" >"$work/log" 2>&1 || fail "$(<"$work/log")"
! grep -A12 -iE 'warning\b' "$work/log" >&2 || fail "the build of the Python client has warnings"

# pack FOLDER NAME
pack() {
  cp LICENSE "$work/$1"
  tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" \
    -czf "$output/$2-$version.tgz" "$1"
}
tsc -p tools/typescript --skipLibCheck --outDir "$work/package/lib"
# Node gets the CommonJS build for both require and import. With two copies of the classes,
# instanceof would not recognize the errors of the other one.
cp -RL tools/typescript "$work"
echo '{ "type": "commonjs" }' >"$work/typescript/package.json"
tsc -p "$work/typescript" --skipLibCheck --outDir "$work/package/cjs"
cp "$work/typescript/package.json" "$work/package/cjs"
echo 'export * from "./index.js";' | tee "$work/package/cjs/index.d.mts" >"$work/package/cjs/index.mjs"
cp tools/typescript/README.md "$work/package"
sed "s/\"version\": \".*\"/\"version\": \"$version\"/" tools/typescript/package.json >"$work/package/package.json"
# npm accepts a trusted publisher's upload only if the package names that repository.
if [ -n "${SYNCPAY_REPOSITORY:-}" ]; then
  sed -i "1a\\  \"repository\": { \"type\": \"git\", \"url\": \"git+$SYNCPAY_REPOSITORY.git\" }," \
    "$work/package/package.json"
fi
pack package syncpay-node
cp -R tools/go "$work/syncpay-go"
pack syncpay-go syncpay-go
du -h --apparent-size "$output"/syncpay-{"$version"-py3-none-any.whl,{node,go}-"$version".tgz}
