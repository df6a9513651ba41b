# Publishes the packages, the image and the chart of a tag such as v0.8.0. A run that is started by
# hand is a rehearsal: it checks and builds everything, and publishes nothing.
name: release
on:
  push: {tags: ['v[0-9]+.[0-9]+.[0-9]+']}
  workflow_dispatch:
    inputs:
      tag: {description: 'The tag to rehearse, such as v0.8.0', type: string, required: true}
permissions: {contents: read}
env:
  TAG: ${{ inputs.tag || github.ref_name }}
  REGISTRY: ghcr.io
  # Names of images are in lower case, so the steps convert this.
  OWNER: ghcr.io/${{ github.repository_owner }}
jobs:
  check:
    uses: ./.github/workflows/check.yml

  # Each image is built on its own kind of processor, because an emulated build takes hours.
  image:
    needs: check
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    permissions: {contents: read, packages: write}
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - if: github.event_name == 'workflow_dispatch'
        run: git tag --force "$TAG"
      - name: Build the image
        run: |
          docker build -f deploy/container/Dockerfile -t underlay \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm --network none underlay version --quiet | diff - <(echo "${TAG#v}")
      - name: Push the image
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          image=${OWNER,,}/underlay:${TAG#v}-$ARCH
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker tag underlay "$image"
          docker push "$image"

  publish:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions: {contents: write, packages: write}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - if: github.event_name == 'workflow_dispatch'
        run: git tag --force "$TAG"
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod, cache: false}
      - name: Build the packages and the chart
        run: |
          make release
          deploy/package/chart.sh bin/chart "$TAG" "${OWNER,,}/underlay"
      # The release on GitHub comes last, because only that command cannot be repeated.
      - name: Publish the image, the chart and the packages
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          image=${OWNER,,}/underlay:${TAG#v}
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push bin/chart/*.tgz "oci://${OWNER,,}/charts"
          gh release create "$TAG" bin/release/* --verify-tag \
            --notes "Before an upgrade, read $GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$TAG/CHANGELOG.md"
