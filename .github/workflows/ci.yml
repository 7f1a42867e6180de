name: CI
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The chaos test makes network namespaces.
    container: {image: "swift:6.3-bookworm", options: --privileged}
    steps:
      - run: apt-get update && apt-get install -y bzip2 curl python3-venv
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: git config --global --add safe.directory "$PWD" && .ci/run
