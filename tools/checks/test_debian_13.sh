#!/usr/bin/env bash
# test_debian_13.sh PACKAGE.deb: installs the package in a minimal Debian 13 root file system, and
# there runs the demo and searches among 200,000 payments across a restart. It needs root.
set -euo pipefail

package=$(realpath -e -- "$1")
# shellcheck source=tools/building/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/common.sh"
[ "$(id -u)" -eq 0 ] || fail "test_debian_13.sh needs root"
{ command -v debootstrap && command -v ip; } >/dev/null || install_packages debootstrap iproute2

base=$PWD/.build/debian-13
if [ ! -d "$base" ]; then
  say "test_debian_13: making a Debian root file system in $base"
  rm -rf --one-file-system "$base.partial"
  mkdir -p .build
  unshare --mount debootstrap --variant=minbase --include=adduser,python3 trixie "$base.partial" >"$base.log"
  mv "$base.partial" "$base"
fi
root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT
cp -a "$base/." "$root"
cp "$package" "$root/syncpay.deb"
cp tools/checks/search_across_restart.py "$root"

# All processes end with the shell, which is the first of their namespace.
# shellcheck disable=SC2016 # The inner shell expands its argument.
unshare --mount --net --pid --fork --kill-child bash -ec '
  ip link set lo up
  mount -t proc proc "$1/proc"
  mount --rbind /dev "$1/dev"
  env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$1" bash -ec "
    grep -q ^13 /etc/debian_version
    dpkg -i /syncpay.deb
    cd /root
    syncpay demo quick
    python3 /search_across_restart.py"' - "$root"
say "The package ran the demo and the searches on Debian 13."
