#!/usr/bin/env bash
# The steps of the workflow release.yml that follow tools/package.sh. DIRECTORY has the packages.
#   tools/releasing/release.sh image DIRECTORY                 adds the image with the programs of the archive
#   tools/releasing/release.sh chart DIRECTORY [REGISTRY]      adds the chart, whose image is in REGISTRY
#   tools/releasing/release.sh push-image DIRECTORY REGISTRY   pushes the images of all processors as one
#   tools/releasing/release.sh push-chart DIRECTORY REGISTRY   pushes the chart to REGISTRY/charts
# REGISTRY is like ghcr.io/OWNER. SYNCPAY_REPOSITORY is the URL of the source.
set -euo pipefail

usage() { sed -n '2,7s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
case ${1:-}:$# in
  -h:1 | --help:1) usage && exit 0 ;;
  image:2 | chart:[23] | push-image:3 | push-chart:3) ;;
  *) usage >&2 && exit 64 ;;
esac
# Before common.sh changes the directory.
files=$(realpath -e -- "$2")
# The names of images have no capitals, but those of GitHub's accounts may.
registry=${3:+${3,,}}

# shellcheck source=tools/building/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/common.sh"
version=$(project_version)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

case $1 in
  image)
    mkdir "$work/out"
    tar -C "$work/out" --strip-components=1 -xf "$files/syncpay-$version-linux-$(uname -m).tar.gz" \
      --wildcards '*/bin' '*/share/doc'
    docker build --file configs/docker/Dockerfile --tag "syncpay:$version" \
      --label "org.opencontainers.image.source=${SYNCPAY_REPOSITORY:-}" \
      --build-context programs="$work" .
    docker run --rm --network none "syncpay:$version" syncpay manual Start >/dev/null
    docker save "syncpay:$version" | gzip >"$files/syncpay-image-$version-$(uname -m).tgz"
    ;;
  chart)
    cp -R configs/helm/syncpay "$work"
    sed -i "s|repository: syncpay,|repository: \"${registry:+$registry/}syncpay\",|" \
      "$work/syncpay/values.yaml"
    helm package "$work/syncpay" --version "$version" --destination "$work" >/dev/null
    mv "$work/syncpay-$version.tgz" "$files/syncpay-chart-$version.tgz"
    ;;
  push-image)
    names=()
    for file in "$files/syncpay-image-$version"-*.tgz; do
      processor=${file##*-}
      names+=("$registry/syncpay:$version-${processor%.tgz}")
      docker load --input "$file"
      docker tag "syncpay:$version" "${names[-1]}"
      docker push "${names[-1]}"
    done
    docker buildx imagetools create --tag "$registry/syncpay:$version" \
      --tag "$registry/syncpay:latest" "${names[@]}"
    ;;
  push-chart)
    options=()
    case $registry in localhost:* | 127.0.0.1:*) options=(--plain-http) ;; esac
    helm push "$files/syncpay-chart-$version.tgz" "oci://$registry/charts" "${options[@]}"
    ;;
esac
