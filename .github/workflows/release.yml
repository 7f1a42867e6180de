# A tag makes a release. A run by hand is a rehearsal, which publishes nothing.
# Sources/Manual/Internals/Releasing.md has the checklist, and explains the variables.
name: Release
on:
  push: {tags: ["v*"]}
  workflow_dispatch:
permissions: {contents: read}
defaults: {run: {shell: bash}}
env:
  SYNCPAY_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
  REGISTRY: ghcr.io/${{ github.repository_owner }}
jobs:
  version:
    runs-on: ubuntu-24.04
    outputs: {number: "${{ steps.version.outputs.number }}"}
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - id: version
        run: |
          source tools/building/common.sh
          echo "number=$(project_version)" >>"$GITHUB_OUTPUT"
          if [ "$GITHUB_EVENT_NAME" = push ] && [ "$GITHUB_REF_NAME" != "v$(project_version)" ]; then
            fail "the tag is $GITHUB_REF_NAME, but the source has the version $(project_version)"
          fi
  slow:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        group: [upgrade, applications, install]
    uses: ./.github/workflows/slow-group.yml
    with: {group: "${{ matrix.group }}"}
  packages:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        runner: ${{ fromJSON(vars.SKIP_ARM == 'true' && '["ubuntu-24.04"]' || '["ubuntu-24.04", "ubuntu-24.04-arm"]') }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 0, persist-credentials: false}
      # In Debian 12, whose C library decides where the programs run. The tests and the packages
      # share the optimized build.
      - env:
          SYNCPAY_PACKAGE_VERSION: ${{ needs.version.outputs.number }}
          DEBEMAIL: ${{ vars.MAINTAINER_EMAIL || format('{0}@users.noreply.github.com', github.repository_owner) }}
        run: |
          mkdir "$RUNNER_TEMP/files"
          docker run --rm --init --privileged --volume "$PWD:/source" --workdir /source \
            --volume "$RUNNER_TEMP/files:/files" --env CI=true --env SYNCPAY_PACKAGE_VERSION \
            --env SYNCPAY_REPOSITORY --env DEBEMAIL swift:6.3-bookworm sh -ec '
              apt-get update
              apt-get install -y bzip2 curl python3-venv zstd
              git config --global --add safe.directory /source
              tools/test.sh --optimized
              tools/package.sh /files'
      - run: tools/releasing/release.sh image "$RUNNER_TEMP/files"
      - uses: actions/upload-artifact@v7
        with: {name: "${{ matrix.runner }}", path: "${{ runner.temp }}/files/syncpay*", overwrite: true}
  # Collects the files, and tries each way of publishing without publishing anything.
  files:
    needs: packages
    runs-on: ubuntu-24.04
    services:
      registry: {image: "registry:2", ports: ["127.0.0.1:5000:5000"]}
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v8
        with: {name: ubuntu-24.04-arm, path: files}
        if: vars.SKIP_ARM != 'true'
      # Both have the clients' packages, and these replace the others.
      - uses: actions/download-artifact@v8
        with: {name: ubuntu-24.04, path: files}
      - env: {IMAGES: "${{ vars.PUBLISH_IMAGE == 'true' && env.REGISTRY || '' }}"}
        run: |
          tools/releasing/release.sh chart files "$IMAGES"
          cd files && sha256sum syncpay* >SHA256SUMS
      - run: pipx run twine check --strict files/*.whl
      # Without --force, a dry run fails for a version that is already published.
      - run: npm publish --dry-run --force ./files/syncpay-node-*.tgz
      - run: tools/releasing/release.sh push-image files localhost:5000/rehearsal
      - run: tools/releasing/release.sh push-chart files localhost:5000/rehearsal
      - uses: actions/upload-artifact@v7
        with: {name: files, path: files, overwrite: true}
  release:
    needs: [slow, files]
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    permissions: {contents: write}
    steps:
      - uses: actions/download-artifact@v8
        with: {name: files, path: files}
      - env: {GH_TOKEN: "${{ github.token }}"}
        run: >-
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --draft
          --notes "[How to upgrade]($SYNCPAY_REPOSITORY/blob/$GITHUB_REF_NAME/Sources/Manual/Reference/Upgrading.md)"
          files/*
  # PyPI needs an environment of its own for each project that does not exist yet.
  pypi:
    needs: release
    if: vars.PUBLISH_PYPI == 'true'
    strategy:
      fail-fast: false
      matrix: {project: [syncpay, syncpay_programs]}
    runs-on: ubuntu-24.04
    environment: pypi-${{ matrix.project }}
    permissions: {id-token: write}
    steps:
      - uses: actions/download-artifact@v8
        with: {name: files, path: files}
      - env: {PROJECT: "${{ matrix.project }}"}
        run: mkdir dist && cp "files/$PROJECT"-*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with: {skip-existing: true}
  npm:
    needs: release
    if: vars.PUBLISH_NPM == 'true'
    runs-on: ubuntu-24.04
    environment: npm
    permissions: {id-token: write}
    steps:
      - uses: actions/download-artifact@v8
        with: {name: files, path: files}
      # Trusted publishing needs npm 11.5.1, which comes with Node 24.
      - uses: actions/setup-node@v6
        with: {node-version: 24, registry-url: "https://registry.npmjs.org"}
      # Without the dot, npm takes the path for a repository on GitHub.
      - run: npm publish --access public ./files/syncpay-node-*.tgz
  image:
    needs: release
    if: vars.PUBLISH_IMAGE == 'true'
    runs-on: ubuntu-24.04
    environment: image
    permissions: {contents: read, packages: write}
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v8
        with: {name: files, path: files}
      - env: {TOKEN: "${{ github.token }}"}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          tools/releasing/release.sh push-image files "$REGISTRY"
  # Without the image, the chart would name one that does not exist.
  chart:
    needs: image
    if: vars.PUBLISH_CHART == 'true'
    runs-on: ubuntu-24.04
    environment: chart
    permissions: {contents: read, packages: write}
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v8
        with: {name: files, path: files}
      - env: {TOKEN: "${{ github.token }}"}
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          tools/releasing/release.sh push-chart files "$REGISTRY"
