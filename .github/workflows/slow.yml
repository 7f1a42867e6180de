name: Slow checks
on:
  schedule: [{cron: "17 2 * * 0"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  slow:
    strategy:
      fail-fast: false
      matrix:
        group: [optimized, debug, worlds, chaos, fuzz, upgrade, applications, released, gateway,
          clients, install, deployment, spark, figures]
    uses: ./.github/workflows/slow-group.yml
    with: {group: "${{ matrix.group }}"}
