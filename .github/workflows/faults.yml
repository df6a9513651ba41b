# Runs the parts of make fault side by side. A part that a runner cannot run needs a comment here:
# "Not run: fault-NAME, because ...".
name: faults
on:
  schedule: [{cron: 17 4 * * 6}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        target:
          - fault-clusters
          - fault-disks
          - fault-lines
          - fault-outside
          - fault-network
          - fault-shapes
          - fault-week
          - fault-consensus
          - fault-fuzz
    uses: ./.github/workflows/linux.yml
    with:
      targets: ${{ matrix.target }}
      faults: true
