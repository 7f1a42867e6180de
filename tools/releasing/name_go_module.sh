#!/usr/bin/env bash
# Gives the Go client the module path under which 'go get' finds it, and prints the tag that it needs.
#   tools/releasing/name_go_module.sh REPOSITORY   such as github.com/OWNER/syncpay
# It changes every tracked file that has the old path. Run it again for each new major version.
set -euo pipefail

usage() { sed -n '2,4s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
case ${1:-} in -h | --help) usage && exit 0 ;; esac
repository=${1:-}
repository=${repository#https://}
repository=${repository%/}
repository=${repository%.git}
[[ $# -eq 1 && $repository =~ ^[a-z0-9-]+(\.[a-z0-9-]+)+(/[[:alnum:]_.-]+)+$ ]] || { usage >&2 && exit 64; }

# shellcheck source=tools/building/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/common.sh"
version=$(project_version)
old=$(sed -n 's/^module //p' tools/go/go.mod)
# Go finds a module by its folder in the repository, and wants the major version in its path.
new=$repository/tools/go/v${version%%.*}

git grep -lzF "$old" -- . ':!data/tests/released' |
  xargs -0 sed -i -E -e "s|${old//./\\.}([ @])v[0-9.]+|$old\\1v$version|g" -e "s|${old//./\\.}|$new|g"
say "The module is now $new. Commit that, and give each release this tag too:"
echo "tools/go/v$version"
