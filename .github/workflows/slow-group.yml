name: One group of slow checks
on:
  workflow_call:
    inputs:
      group: {description: A group of tools/test_slow.sh, type: string, required: true}
permissions: {contents: read}
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # Some groups make network namespaces and root file systems.
    container: {image: "swift:6.3-bookworm", options: --privileged --init}
    steps:
      - run: apt-get update && apt-get install -y bzip2 curl python3-venv zstd
      # The group upgrade needs the commit of the last release.
      - uses: actions/checkout@v6
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none, generate-run-shell: false}
      - if: inputs.group == 'upgrade'
        uses: actions/cache@v5
        with:
          path: .build/upgrade
          key: releases-swift-6.3-${{ hashFiles('data/tests/released/*.txt', 'tools/checks/upgrade_test.sh') }}
      - run: git config --global --add safe.directory "$PWD" && tools/test_slow.sh "$GROUP"
        env: {GROUP: "${{ inputs.group }}"}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: slow-${{ inputs.group }}
          include-hidden-files: true
          path: |
            .build/slow
            .build/fuzz/found
            /tmp/syncpay-*/**/*.log
