#!/usr/bin/env bash
# Builds the three programs, and makes a Debian package, a plain archive, a wheel and the clients:
#   tools/package.sh [DIRECTORY]   default: .build/packages
# They need no Swift, SQLite or Expat, and run with glibc 2.34 or later.
# SYNCPAY_PACKAGE_VERSION and DEBEMAIL replace the version and the maintainer, which git supplies.
set -euo pipefail

usage() { sed -n '2,5s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
case ${1:-} in
  -h | --help) usage && exit 0 ;;
  -*) usage >&2 && exit 64 ;;
esac
[ $# -le 1 ] || { usage >&2 && exit 64; }
# Before setup.sh changes the directory.
output=${1:+$(realpath -m -- "$1")}

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/building/setup.sh"
output=${output:-$PWD/.build/packages}
command -v dpkg-shlibdeps >/dev/null || install_packages dpkg-dev || fail "missing: dpkg-dev"
programs=(syncpayd syncpay syncpay-audit)
require wheels
use_programs release "${programs[@]}"

export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
version=$("$BIN/syncpayd" --version | cut -d' ' -f2)+$(date -ud "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S)
version=${SYNCPAY_PACKAGE_VERSION:-$version}
address=${DEBEMAIL:-$(git log -1 --format=%ae)} || fail "without git, set DEBEMAIL"
maintainer="syncpay maintainers <$address>"

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/debian/syncpay
docs=$root/usr/share/doc/syncpay
mkdir -p "$root"/{DEBIAN,usr/bin} "$docs" "$output"

for program in "${programs[@]}"; do
  strip -R .comment -o "$root/usr/bin/$program" "$BIN/$program"
done
# The tests also package the quick build, which uses the system's SQLite.
[[ $("$BIN/syncpayd" --version) == *' build]'* ]] || tools/checks/check_portable.sh "$root"/usr/bin/*
PATH=$root/usr/bin:$PATH SYNCPAY_COMMANDS=${programs[*]} tools/releasing/manual.sh "$root/usr/share" >/dev/null
install -Dm644 -t "$root/etc/syncpay" configs/debian/syncpayd.json
install -Dm644 -t "$root/lib/systemd/system" configs/systemd/*
install -Dm644 -t "$root/usr/share/syncpay" configs/prometheus/{alerts.yml,dashboard.json}
tools/releasing/notices.sh >"$docs/NOTICES"

name=syncpay-$version-linux-$(uname -m)
mkdir "$work/$name"
cp -al "$root"/usr/{bin,share} "$root"/{etc,lib} "$work/$name"
cp LICENSE "$work/$name/share/doc/syncpay"
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" \
  -czf "$output/$name.tar.gz" "$name"
rm -r "${work:?}/$name"

# pip puts the programs beside its python. auditwheel finds the platforms that they run on.
number=${version%%[+~-]*}
wheel=$work/wheel/syncpay_programs-$number
mkdir -p "$wheel".{data/scripts,dist-info/licenses}
cp -al "$root"/usr/bin/* "$wheel.data/scripts"
cp LICENSE "$docs/NOTICES" "$wheel.dist-info/licenses"
cat >"$wheel.dist-info/METADATA" <<END
Metadata-Version: 2.4
Name: syncpay-programs
Version: $number
Summary: The programs of the payment ledger syncpay: syncpayd, syncpay and syncpay-audit
License-Expression: Apache-2.0
License-File: LICENSE
License-File: NOTICES${SYNCPAY_REPOSITORY:+
Project-URL: Source, $SYNCPAY_REPOSITORY}
Description-Content-Type: text/markdown

This package has the server and the commands of the payment ledger syncpay, for Linux.
Run \`syncpay manual Start\` to begin. The package \`syncpay\` has the client for Python.
END
printf 'Wheel-Version: 1.0\nRoot-Is-Purelib: false\nTag: py3-none-linux_%s\n' "$(uname -m)" \
  >"$wheel.dist-info/WHEEL"
.build/wheels/bin/wheel pack --dest-dir "$work" "$work/wheel" >/dev/null
PATH=$PWD/.build/wheels/bin:$PATH auditwheel repair --wheel-dir "$output" "$work"/*.whl \
  >"$work/log" 2>&1 || fail "$(<"$work/log")"

mv "$root"/usr/share/zsh/{site-functions,vendor-completions}
sed -i '1{/^#!/d}' "$root"/usr/share/bash-completion/completions/*
install -m644 configs/debian/copyright "$docs"
install -Dm644 configs/debian/lintian-overrides "$root/usr/share/lintian/overrides/syncpay"
printf 'syncpay (%s) unstable; urgency=medium\n\n  * %s\n\n -- %s  %s\n' "$version" \
  "$("$BIN/syncpayd" --version)" "$maintainer" "$(date -Rud "@$SOURCE_DATE_EPOCH")" >"$docs/changelog"
gzip -9n "$docs"/{changelog,NOTICES} "$root"/usr/share/man/man?/*
printf 'Source: syncpay\n\nPackage: syncpay\nArchitecture: any\n' >"$work/debian/control"
libraries=$(cd "$work" && dpkg-shlibdeps -O "$root"/usr/bin/* 2>"$work/log") || fail "$(<"$work/log")"
cat configs/debian/control - >"$root/DEBIAN/control" <<END
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Installed-Size: $(du -sk --apparent-size "$root" | cut -f1)
Depends: adduser, ${libraries#*=}
END
install -m755 configs/debian/{postinst,prerm,postrm} "$root/DEBIAN"
echo /etc/syncpay/syncpayd.json >"$root/DEBIAN/conffiles"
(cd "$root" && find lib usr -type f | sort | xargs md5sum >DEBIAN/md5sums)
package=$output/syncpay_${version}_$(dpkg --print-architecture).deb
dpkg-deb --root-owner-group -Zxz -z3 --build "$root" "$package" >/dev/null
du -h --apparent-size "$package" "$output/$name.tar.gz" "$output/syncpay_programs-$number"-*.whl
tools/package_clients.sh "$output"
(cd "$output" && find . -maxdepth 1 -type f -name 'syncpay*' -printf '%f\0' | sort -z |
  xargs -0 sha256sum >SHA256SUMS)
