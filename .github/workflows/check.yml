# Checks each change with .ci/run. A release runs it too.
name: check
on:
  push: {branches: [main]}
  pull_request:
  workflow_call:
permissions: {contents: read}
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # .ci/run needs root on Debian. Some tests make namespaces and mount file systems.
    container:
      image: golang:1.27.5-bookworm
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v5
        # The tests build earlier releases from their commits.
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-node@v5
        with: {node-version: 20}
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - uses: actions/cache@v4
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
          key: go-${{ hashFiles('**/go.sum') }}
      - name: Install the tools that .ci/run does not
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends awscli iproute2 jq python3-boto3 pipx systemd
          PIPX_BIN_DIR=/usr/local/bin pipx install cfn-lint
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  platforms:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod}
      - run: make vet-platforms

  macos:
    runs-on: macos-15
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod}
      # The system's own programs come first. Without CI, a missing program skips its tests.
      - run: env -u CI PATH="/usr/bin:/bin:$PATH" make lint test

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: docker build -f deploy/container/Dockerfile -t underlay .
      - run: docker run --rm --network none underlay version
