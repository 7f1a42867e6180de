#!/usr/bin/env bash
# check_portable.sh PROGRAM...: fails if a program needs a library, or a version of a symbol, that
# a minimal RHEL 9 lacks.
set -euo pipefail

declare -A newest=([GLIBC]=2.34 [GLIBCXX]=3.4.29 [CXXABI]=1.3.13 [GCC]=7.0.0)
status=0
for program in "$@"; do
  libraries=$(objdump -p "$program" | awk '$1 == "NEEDED" { print $2 }')
  for library in $libraries; do
    [[ $library =~ ^(libc|libm|libstdc\+\+|libgcc_s|libz|ld-linux[-a-z0-9]*)\.so ]] ||
      { echo "${program##*/} needs the library $library" >&2 && status=1; }
  done
  while read -r family version symbol; do
    printf '%s\n' "$version" "${newest[$family]:-0}" | sort -CV ||
      { echo "${program##*/} needs $symbol of ${family}_$version" >&2 && status=1; }
  done < <(objdump -T "$program" | sed -nE 's/.*\*UND\*.*[ (]([A-Z]+)_([0-9.]+)\)? +(.*)/\1 \2 \3/p')
done
exit "$status"
