# Looks for new advisories, and for the races that the check of each change has no time for.
name: weekly
on:
  schedule: [{cron: 17 4 * * 1}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod, cache: false}
      - run: make vulncheck

  race:
    uses: ./.github/workflows/linux.yml
    with: {targets: race}
