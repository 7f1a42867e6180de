#!/usr/bin/env bash
# Prints the exact versions and the licences of the libraries in the programs of this checkout.
# This is the record of what a package was built from, whether or not Package.resolved is committed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

[[ -d .build/checkouts && -e Package.resolved ]] || swift package resolve >&2

printf '== Versions\n\n'
swift --version 2>/dev/null | grep -o 'Swift version.*'
echo "LZ4 $(dpkg-query --show --showformat '${Version}' liblz4-dev)"
echo "SQLite $(dpkg-query --show --showformat '${Version}' libsqlite3-dev)"
echo "Expat $(dpkg-query --show --showformat '${Version}' libexpat1-dev)"
awk -F'"' '$2 == "location" { url = $4 } $2 == "revision" { commit = $4 } $2 == "version" { version = $4 }
  /}/ && commit { print url, version, commit; version = commit = "" }' Package.resolved

printf '\n== Swift\n\n'
echo "The Swift runtime, Foundation and ICU: see https://www.swift.org/legal/license.html"
echo "and https://www.unicode.org/license.txt"
printf '\n== LZ4\n\n' && cat /usr/share/doc/liblz4-dev/copyright
printf '\n== SQLite\n\n' && cat /usr/share/doc/libsqlite3-dev/copyright
printf '\n== Expat\n\n' && cat /usr/share/doc/libexpat1-dev/copyright
find .build/checkouts -maxdepth 2 -type f \( -iname 'licen[sc]e*' -o -iname 'notice*' \) | sort |
  while IFS= read -r file; do printf '\n== %s\n\n' "${file#.build/checkouts/}" && cat "$file"; done
