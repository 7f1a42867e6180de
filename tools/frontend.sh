#!/usr/bin/env bash
# Stands between swiftc and the compiler in release builds, to give each module its options. SwiftPM
# has no way to do that for dependencies. tools/setup.sh sets SYNCPAY_FRONTEND to the compiler, and
# SYNCPAY_SOURCES to the directory of our modules.
set -euo pipefail

# The compiler allocates many small objects: a larger cache and huge pages make it faster.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=2000:glibc.malloc.top_pad=67108864

module=
previous=
for argument in "$@"; do
  if [ "$previous" = -module-name ]; then module=$argument; fi
  previous=$argument
done

options=("$@")
case $module in
  '') ;;
  *Tests)
    # Optimizing tests takes longer than running them. Only the shared runtime has swift-testing.
    options=()
    for argument in "$@"; do
      [ "$argument" = -use-static-resource-dir ] || options+=("${argument/%swift_static/swift}")
    done
    options+=(-Onone)
    ;;
  # Libraries that read options or start processes, and those that are linked but hardly called. No
  # payment passes through their compiled code.
  ArgumentParser | ArgumentParserToolInfo | Configuration | Subprocess | SystemPackage | \
    ServiceLifecycle | NIOHTTP2 | NIOHPACK | NIOSOCKS | NIOHTTPCompression | NIOEmbedded | \
    Algorithms | AsyncAlgorithms | OrderedCollections | CryptoExtras)
    options+=(-Onone)
    ;;
  *)
    # The tests use the same modules as the programs.
    if [ -d "$SYNCPAY_SOURCES/${module//_/-}" ]; then options+=(-enable-testing); fi
    ;;
esac
exec "$SYNCPAY_FRONTEND" "${options[@]}"
