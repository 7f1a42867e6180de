name: CI
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The chaos test makes network namespaces, and --init collects the processes that tests orphan.
    container: {image: "swift:6.3-bookworm", options: --privileged --init}
    steps:
      - run: apt-get update && apt-get install -y bzip2 curl python3-venv zstd
      - uses: actions/checkout@v6
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none, generate-run-shell: false}
      # The compiled dependencies and the downloaded tools. The key has what decides about them.
      - uses: actions/cache@v5
        with:
          path: .build
          key: build-swift-6.3-${{ hashFiles('Package.swift', 'tools/*.sh', 'tools/building/*') }}
      - run: git config --global --add safe.directory "$PWD" && .ci/run
