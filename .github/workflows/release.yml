# Publishes the packages, the image and the chart of a tag such as v0.7.0.
name: release
on:
  push: {tags: ['v[0-9]+.[0-9]+.[0-9]+']}
permissions: {contents: read}
env:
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
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - name: Build and push the image
        env:
          ARCH: ${{ matrix.arch }}
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          image=${OWNER,,}/underlay:$version-$ARCH
          docker build -f deploy/container/Dockerfile -t "$image" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          test "$(docker run --rm --network none "$image" version --quiet)" = "$version"
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$image"

  publish:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions: {contents: write, packages: write}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod, cache: false}
      - name: Build the packages and the chart
        run: |
          make release
          deploy/package/chart.sh bin/chart "$GITHUB_REF_NAME" "${OWNER,,}/underlay"
      - name: Publish the image, the chart and the packages
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          image=${OWNER,,}/underlay:${GITHUB_REF_NAME#v}
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push bin/chart/*.tgz "oci://${OWNER,,}/charts"
          gh release create "$GITHUB_REF_NAME" bin/release/* --verify-tag \
            --notes "Before an upgrade, read $GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md"
