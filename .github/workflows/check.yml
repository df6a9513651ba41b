# Checks each change. A release waits for all jobs of this file.
name: check
on:
  push: {branches: [main]}
  pull_request:
  workflow_call:
permissions: {contents: read}
jobs:
  first-tier:
    uses: ./.github/workflows/linux.yml

  second-tier:
    uses: ./.github/workflows/linux.yml
    with: {targets: test-more}

  platforms:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod}
      - run: make vet-platforms

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: docker build -f deploy/container/Dockerfile -t underlay .
      - run: docker run --rm --network none underlay version
