name: Slow checks
on:
  # Twice a week, because GitHub removes the cache of the last release after seven unused days.
  schedule: [{cron: "17 2 * * 0,3"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  slow:
    strategy:
      fail-fast: false
      matrix:
        group: [optimized, debug, worlds, chaos, fuzz, upgrade, applications, gateway,
          clients, install, deployment, spark, figures]
    uses: ./.github/workflows/slow-group.yml
    with: {group: "${{ matrix.group }}"}
