#!/usr/bin/env bash
# Writes the man pages of all commands and their completion scripts for bash, zsh and fish:
#   tools/releasing/manual.sh [DIRECTORY]   default: .build/share
# DIRECTORY is laid out like /usr/local/share and ~/.local/share, where man and the shells find the
# files. To read a page without installing it: man -l .build/share/man/man1/syncpay.1
# The commands are found in PATH, .build/release, quick or debug. SYNCPAY_COMMANDS may name some.
set -euo pipefail

usage() { sed -n '2,6s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
case ${1:-} in
  -h | --help) usage && exit 0 ;;
  -*) usage >&2 && exit 64 ;;
esac
[ $# -le 1 ] || { usage >&2 && exit 64; }

fail() {
  printf 'manual: %s\n' "$*" >&2
  exit 1
}
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
output=${1:-$root/.build/share}
PATH=$PATH:$root/.build/release:$root/.build/quick:$root/.build/debug
command -v python3 >/dev/null || fail "'python3' was not found; on Debian or Ubuntu: apt install python3"
read -ra commands <<<"${SYNCPAY_COMMANDS:-syncpay syncpay-audit syncpay-bench syncpay-sim syncpayd}"
for command in "${commands[@]}"; do
  command -v "$command" >/dev/null || fail "'$command' was not found; build it with 'swift build'"
done

bash=$output/bash-completion/completions
zsh=$output/zsh/site-functions
fish=$output/fish/vendor_completions.d
mkdir -p "$output"/man/man{1,8} "$bash" "$zsh" "$fish"
for command in "${commands[@]}"; do
  section=1
  if [ "$command" = syncpayd ]; then section=8; fi
  # The description goes through a variable, so that a failure of the command ends this script.
  description=$("$command" --experimental-dump-help)
  version=$("$command" --version | cut -d' ' -f1,2)
  "$root/tools/releasing/manual.py" --version "${version%,}" - <<<"$description" \
    >"$output/man/man$section/$command.$section"
  "$command" --generate-completion-script bash >"$bash/$command"
  "$command" --generate-completion-script zsh >"$zsh/_$command"
  "$command" --generate-completion-script fish >"$fish/$command.fish"
done
printf 'Man pages and completion scripts: %s\n' "$output"
