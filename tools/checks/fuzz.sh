#!/usr/bin/env bash
# Fuzzes the decoders of external input with libFuzzer: tools/checks/fuzz.sh [TARGET] [SECONDS]
#
# TARGET is segment, records, peer-frame, http-body, evidence, format-1, payment-file, results,
# terms, claims, zone-file, statement, bucket, or all. Each target runs for SECONDS (default 600).
# Inputs that reach new code are added to data/tests/fuzz/TARGET, which the tests replay. A violated
# property, a hang or excessive memory use gives exit status 1; the input is then in
# .build/fuzz/found/TARGET.
set -euo pipefail
# libFuzzer prints its own stack trace.
export SWIFT_BACKTRACE=enable=no
# Freed buffers are reused soon, because the buffers of a batch are large.
export ASAN_OPTIONS=quarantine_size_mb=16:malloc_context_size=8

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"

all=(segment records peer-frame http-body evidence format-1 payment-file results terms claims zone-file statement bucket)
wanted=("${1:-all}")
seconds=${2:-600}
if [ "${wanted[0]}" = all ]; then wanted=("${all[@]}"); fi
[[ " ${all[*]} " == *" ${wanted[0]} "* ]] ||
  fail "unknown target ${wanted[0]}; targets: ${all[*]}, all"

# The project's own package, with the fuzzer as a further product.
root=$PWD
package=$root/.build/fuzz/package
write_package() {
  mkdir -p "$package"
  ln -sfn "$root/Sources" "$package/Sources"
  ln -sfn "$root/Tests" "$package/Tests"
  sed 's/^  products: \[/&\n    .library(name: "Fuzz", type: .static, targets: ["Fuzzing"]),/' Package.swift \
    >"$package/Package.swift"
}

# Optimized, with all assertions and their messages.
build_fuzzer() {
  local flags=("-sanitize=fuzzer,address" -assert-config Debug) bin
  say "Building the fuzzer; the first time takes a quarter of an hour."
  CC=$root/tools/building/clang.sh build -c release --package-path "$package" --product Fuzz "${common[@]}" \
    "${flags[@]/#/-Xswiftc=}" -Xswiftc -driver-use-frontend-path -Xswiftc "$toolchain/bin/frontend"
  bin=$(swift build -c release --package-path "$package" --show-bin-path)
  # The library has libFuzzer's entry points, and libFuzzer has `main`.
  swiftc "${flags[@]}" "$bin/libFuzz.a" -llz4 -o "$root/.build/fuzz/fuzzer" 2>&1 |
    { grep -v 'Cannot export local symbol' >&2 || true; }
}

# length_max TARGET: prints the maximum input length in bytes.
length_max() {
  case $1 in
    segment | format-1) echo 32768 ;;
    peer-frame) echo 8192 ;;
    *) echo 4096 ;;
  esac
}

# fuzz TARGET: runs the fuzzer, then adds inputs that reach new code to the corpus.
fuzz() {
  local target=$1 work=$root/.build/fuzz corpus=$root/data/tests/fuzz/$1 status=0
  local found=$work/found/$target run=$work/corpus/$target seeds=$work/seeds/$target
  mkdir -p "$corpus" "$found" "$run" "$seeds"
  export SYNCPAY_FUZZ_TARGET=$target SYNCPAY_FUZZ_SEEDS=$seeds
  local more=("$corpus" "$seeds")
  [ "$target" = segment ] && more+=("$root/data/sample/log")
  # Largest allocation a decoder may make: the records of a batch are the largest.
  local limits=(-timeout=10 -rss_limit_mb=2048 -malloc_limit_mb=64 "-max_len=$(length_max "$target")")
  say "Fuzzing $target for $seconds s."
  "$work/fuzzer" "${limits[@]}" "-max_total_time=$seconds" "-artifact_prefix=$found/" \
    -print_final_stats=1 "$run" "${more[@]}" 2>"$work/$target.log" || status=$?
  tail -n 12 "$work/$target.log" >&2
  if [ "$status" -ne 0 ]; then
    say "fuzz: $target: see $work/$target.log and $found"
    return 1
  fi
  # Keep the corpus small, because the tests read all of it.
  "$work/fuzzer" -set_cover_merge=1 -use_counters=0 "${limits[@]}" -max_len=4096 "$corpus" \
    "$seeds" "$run" 2>"$work/$target-merge.log"
  say "$target: $(find "$corpus" -type f | wc -l) inputs in data/tests/fuzz/$target."
}

write_package
build_fuzzer
# One target runs on each core, and the others still run after one has failed.
export root seconds
export -f fuzz length_max say
# shellcheck disable=SC2016
printf '%s\n' "${wanted[@]}" | xargs -n 1 -P "$(nproc)" bash -euc 'fuzz "$1"' - || exit 1
