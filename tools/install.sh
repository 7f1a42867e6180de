#!/usr/bin/env bash
# Builds syncpayd, syncpay and syncpay-audit, and installs them in PREFIX/bin:
#   tools/install.sh [PREFIX]   default: /usr/local for root, otherwise ~/.local
# The programs need neither Swift nor this directory. Running nodes keep their old program.
set -euo pipefail

usage() { sed -n '2,4s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
case ${1:-} in
  -h | --help) usage && exit 0 ;;
  -*) usage >&2 && exit 64 ;;
esac
[ $# -le 1 ] || { usage >&2 && exit 64; }

# Without HOME, bash takes ~ from the user's account.
[ -n "${HOME:-}" ] || { unset HOME && export HOME=~; }
prefix=${1:-}
if [ -z "$prefix" ]; then
  if [ "$(id -u)" -eq 0 ]; then prefix=/usr/local; else prefix=$HOME/.local; fi
fi
# Before setup.sh changes the directory.
target=$(realpath -ms -- "$prefix/bin")

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"

# Before the build, which takes long.
if ! mkdir -p "$target" 2>/dev/null || [ ! -w "$target" ]; then
  say "install: $target cannot be written; give another prefix, for example ~/.local"
  exit 1
fi
programs=(syncpayd syncpay syncpay-audit)
build_programs release "${programs[@]}"

# All are copied before any is renamed, so a full disk leaves the installed programs as they were.
staged=$(mktemp -d "$target/.syncpay.XXXXXX")
trap 'rm -rf "$staged"' EXIT
install -m 755 "${programs[@]/#/"$BIN"/}" "$staged"
mv -f "${programs[@]/#/"$staged"/}" "$target"

say "Installed in $target: ${programs[*]}"
"$target/syncpayd" --version >&2
case :$PATH: in
  *":$target:"*) ;;
  *) say "Add it to your PATH: export PATH=$(printf %q "$target"):\$PATH" ;;
esac
say "Try it in any directory: syncpay demo quick"
