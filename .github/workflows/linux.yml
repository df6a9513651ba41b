# Runs .ci/run with all the programs that its tests need. The other workflows call this one.
name: linux
on:
  workflow_call:
    inputs:
      targets: {description: Targets of make to run in the place of all checks, type: string}
permissions: {contents: read}
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # .ci/run needs root on Debian. Some tests make namespaces and mount file systems.
    container:
      image: golang:1.27.5-bookworm
      options: --privileged --init --shm-size 2g
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
        - /usr/local/.ghcup:/unused/haskell
    steps:
      # A runner promises only 14 GB, and Go's caches and the linked tests alone need about as much.
      - name: Free disk space
        run: find /unused -mindepth 2 -delete && df -h .
      - uses: actions/checkout@v5
        # The tests build earlier releases from their commits.
        with: {fetch-depth: 0, persist-credentials: false}
      # The clone belongs to the runner's user. A system setting also holds in tests that change HOME.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v5
        with: {node-version: 20}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - uses: actions/cache@v5
        if: ${{ !inputs.targets }}
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
          key: go-${{ hashFiles('go.mod') }}
      # Debian has no moto, and its AWS CLI and botocore do not suit the tests. The versions are
      # fixed, because a new warning of cfn-lint would stop a release.
      - name: Install the programs that .ci/run does not
        run: |
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
            cloud-init fish iproute2 jq python3-venv rpm systemd zsh
          python3 -m venv /opt/python
          /opt/python/bin/pip install --quiet \
            awscli==1.45.11 boto3==1.43.11 cfn-lint==1.51.0 'moto[server]==5.2.1'
          micromamba create -q -y -p /opt/terraform --override-channels -c conda-forge terraform=1.15.5
          printf '%s\n' /opt/python/bin /opt/terraform/bin >>"$GITHUB_PATH"
      - run: .ci/run ${{ inputs.targets }}
