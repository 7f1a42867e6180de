#!/usr/bin/env bash
# Functions of the scripts that need no Swift. Source it; it changes to the project's directory.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."

say() { printf '%s\n' "$*" >&2; }
fail() {
  say "setup: $*"
  exit 1
}

# A test keeps the version of the Python package equal to that of all other parts.
project_version() { sed -n 's/^version = "\(.*\)"/\1/p' tools/python/pyproject.toml; }

# as_root COMMAND...: runs a command as root, with sudo if necessary.
as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    return 1
  fi
}

# install_packages PACKAGE...: installs packages with apt-get. Prints the output only if it fails.
install_packages() {
  command -v apt-get >/dev/null || return 1
  say "setup: installing $* with apt-get"
  local log
  log=$(mktemp)
  if ! as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    "$@" </dev/null >"$log" 2>&1; then
    # The package lists may be missing or old, for example in a new container: update them and
    # retry.
    if ! { as_root apt-get update -q && as_root env DEBIAN_FRONTEND=noninteractive \
      apt-get install -y -q --no-install-recommends "$@"; } </dev/null >"$log" 2>&1; then
      tail -n 20 "$log" >&2
      rm -f "$log"
      return 1
    fi
  fi
  rm -f "$log"
}

# unpack NAME PACKAGE...: downloads packages and unpacks their files to .build/NAME. The packages
# are not installed, so no daemon on this machine is replaced or started.
unpack() {
  local directory=$PWD/.build/$1 packages=("${@:2}")
  [ ! -d "$directory/root" ] || return 0
  command -v apt-get >/dev/null && command -v dpkg >/dev/null || return 1
  mkdir -p "$directory/archives"
  (
    cd "$directory/archives"
    apt-get download -q "${packages[@]}" >log 2>&1 ||
      { as_root apt-get update -q >log 2>&1 && apt-get download -q "${packages[@]}" >log 2>&1; } ||
      { tail -n 3 log >&2 && false; }
  ) || return 1
  rm -rf "$directory/partial"
  for archive in "$directory"/archives/*.deb; do
    dpkg -x "$archive" "$directory/partial" || return 1
  done
  mv "$directory/partial" "$directory/root"
}

# python_environment DIRECTORY PACKAGE...: makes a virtual environment, unless it has these packages.
python_environment() {
  local environment=$1
  shift
  [ "$(cat "$environment/versions" 2>/dev/null)" != "$*" ] || return 0
  say "setup: installing $* into $environment"
  python3 -m venv --clear "$environment" >/dev/null 2>&1 ||
    { install_packages python3 python3-venv && python3 -m venv --clear "$environment"; } ||
    fail "python3 with its module venv is missing"
  "$environment/bin/pip" install --quiet --disable-pip-version-check "$@"
  echo "$*" >"$environment/versions"
}

# conda_environment NAME PACKAGE...: installs packages of conda-forge in .build/NAME, unless it has them.
conda_environment() {
  local environment=$PWD/.build/$1
  shift
  [ "$(cat "$environment/versions" 2>/dev/null)" != "$*" ] || return 0
  say "setup: installing $* into $environment"
  rm -rf "$environment"
  micromamba create -q -y -p "$environment" -c conda-forge "$@" >/dev/null ||
    fail "missing: micromamba, to install $*"
  echo "$*" >"$environment/versions"
}

# skip REASON: reports a check that cannot run here. With CI=true this fails, unless
# .ci/allowed-skips has the reason.
skip() { printf 'skipped: %s\n' "$*" | tools/checks/check_skips.sh >&2; }

# Put before a command: runs it in a session of its own, with the lowest priority. Linux shares the
# processors among sessions first, so nice alone is not enough.
# shellcheck disable=SC2034 # The scripts that read this file use it.
lowest_priority=(setsid bash -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"' -)
