#!/bin/sh
# Stands between SwiftPM and Clang in the quick build. All C++ files belong to two copies of
# BoringSSL, whose ciphers and hashes are written in assembly. Of the rest, only the signatures of
# checkpoints need to be fast, and BoringSSL's own assertions would slow those down.
case " $* " in
  */curve25519*.cc\ *) set -- "$@" -DNDEBUG ;;
  *.cc\ *) set -- "$@" -DNDEBUG -O0 ;;
esac
exec "${SYNCPAY_FRONTEND%/*}/clang" "$@"
