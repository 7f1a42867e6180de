name: Release
on:
  push: {tags: ["v*"]}
permissions: {contents: read}
jobs:
  slow:
    strategy:
      fail-fast: false
      matrix:
        group: [upgrade, released, applications, install]
    uses: ./.github/workflows/slow-group.yml
    with: {group: "${{ matrix.group }}"}
  packages:
    strategy:
      matrix: {runner: [ubuntu-24.04, ubuntu-24.04-arm]}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      # A source test keeps the version of the Python package equal to that of all other parts.
      - name: The tag names this version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" tools/python/pyproject.toml
      # In Debian 12, whose C library decides where the programs run. The tests and the packages
      # share the optimized build.
      - run: >-
          docker run --rm --volume "$PWD:/source" --workdir /source --env CI=true
          --env SYNCPAY_PACKAGE_VERSION="${GITHUB_REF_NAME#v}" swift:6.3-bookworm
          sh -c 'apt-get update && apt-get install -y python3 python3-venv
          && git config --global --add safe.directory /source
          && tools/test.sh --optimized && tools/package.sh packages'
      # The image gets the programs of the archive.
      - run: |
          mkdir -p "$RUNNER_TEMP/programs/out"
          tar -C "$RUNNER_TEMP/programs/out" --strip-components=1 -xf packages/*.tar.gz \
            --wildcards '*/bin' '*/share/doc'
          docker build --file configs/docker/Dockerfile --tag "syncpay:${GITHUB_REF_NAME#v}" \
            --build-context programs="$RUNNER_TEMP/programs" .
          docker save "syncpay:${GITHUB_REF_NAME#v}" | gzip |
            sudo tee "packages/syncpay-image-${GITHUB_REF_NAME#v}-$(uname -m).tgz" >/dev/null
        shell: bash
      - uses: actions/upload-artifact@v4
        with: {name: "${{ matrix.runner }}", path: packages/syncpay*}
  release:
    needs: [slow, packages]
    runs-on: ubuntu-24.04
    permissions: {contents: write}
    steps:
      - uses: actions/download-artifact@v4
        with: {path: built}
      # Both have the clients' packages.
      - run: |
          mkdir files && cp built/ubuntu-24.04-arm/* files && cp built/ubuntu-24.04/* files
          cd files && sha256sum syncpay* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --notes "" ./*
        env: {GH_TOKEN: "${{ github.token }}"}
