# Checks each change on macOS. A release does not wait for this workflow.
name: macos
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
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
