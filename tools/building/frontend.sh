#!/usr/bin/env bash
# Stands between swiftc and the compiler in every build but the debug one, to give each module its
# options. SwiftPM has no way to do that for dependencies. tools/building/setup.sh sets SYNCPAY_FRONTEND to the
# compiler, and SYNCPAY_SOURCES to the directory of our modules. SwiftPM does not notice a change of
# this file: a module gets its new options when it is next compiled.
set -euo pipefail

# The compiler allocates many small objects: a larger cache and huge pages make it faster.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=2000:glibc.malloc.top_pad=67108864

module=
previous=
is_quick=no
is_fuzzer=no
for argument in "$@"; do
  if [ "$previous" = -module-name ]; then module=$argument; fi
  if [ "$argument" = SYNCPAY_QUICK ]; then is_quick=yes; fi
  if [[ $argument == -sanitize=fuzzer* ]]; then is_fuzzer=yes; fi
  previous=$argument
done

is_ours() {
  local found=("$SYNCPAY_SOURCES"/*/"${module//_/-}")
  [ -d "${found[0]}" ]
}

is_optimized() {
  if [ "$is_fuzzer" = yes ]; then
    # The decoders are ours, and they hardly call the dependencies.
    is_ours
    return
  fi
  if [ "$is_quick" = yes ]; then
    # Those that save the tests and the simulator more time than their optimization takes.
    case $module in
      Bytes | HybridTime | PlainText | Evidence | SegmentLog | LedgerRecords | Ledger | Raft | \
        ClockSync | Replica | TermIndex | NodeRuntime | Simulation | LedgerModel | Books | \
        NIOCore | NIOPosix | NIOConcurrencyHelpers | _NIODataStructures) return 0 ;;
      *) return 1 ;;
    esac
  fi
  # All but the tests, the libraries that read options or start processes, and those that are linked
  # but hardly called. No payment passes through their compiled code.
  case $module in
    *Tests | ArgumentParser | ArgumentParserToolInfo | Configuration | Subprocess | SystemPackage | \
      ServiceLifecycle | NIOHTTP2 | NIOHPACK | NIOSOCKS | NIOHTTPCompression | NIOEmbedded | \
      Algorithms | AsyncAlgorithms | OrderedCollections | CryptoExtras) return 1 ;;
  esac
}

options=("$@")
if [[ $module == *Tests ]]; then
  # Only the shared runtime has swift-testing.
  options=()
  for argument in "$@"; do
    [ "$argument" = -use-static-resource-dir ] || options+=("${argument/%swift_static/swift}")
  done
elif [ -n "$module" ] && is_ours; then
  # The tests use the same modules as the programs.
  options+=(-enable-testing)
  if [ "$is_quick" = yes ]; then options+=(-assert-config Debug); fi
fi
[ -z "$module" ] || is_optimized || options+=(-Onone)
exec "$SYNCPAY_FRONTEND" "${options[@]}"
