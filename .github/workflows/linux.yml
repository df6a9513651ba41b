# Runs .ci/run with all the programs that its tests need. The other workflows call this one.
name: linux
on:
  workflow_call:
    inputs:
      targets: {description: Targets of make to run in the place of the first tier, type: string}
      faults: {description: The target is a part of make fault, type: boolean}
permissions: {contents: read}
jobs:
  run:
    runs-on: ubuntu-24.04
    # fault-clusters ends itself after four hours, and then prints its goroutines.
    timeout-minutes: ${{ inputs.faults && 300 || 180 }}
    # .ci/run needs root on Debian. Some tests make namespaces and mount file systems. One limits a
    # peer's memory, which the root of a container's own control groups does not allow.
    container:
      image: golang:1.27.5-bookworm
      options: --privileged --init --shm-size 2g --cgroupns host
      volumes:
        - /tmp # the tests of disks need a real file system, and not an overlay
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
        with: {node-version: 26}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - uses: actions/cache@v5
        if: ${{ !inputs.faults }}
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
          key: go-${{ inputs.targets }}-${{ hashFiles('go.mod') }}
      # Debian has no moto, and its AWS CLI and botocore do not suit the tests. The versions are
      # fixed, because a new warning of cfn-lint would stop a release.
      - name: Install the programs that .ci/run does not
        run: |
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
            cloud-init e2fsprogs fish iproute2 jq python3-venv rpm strace systemd zsh
          python3 -m venv /opt/python
          /opt/python/bin/pip install --quiet \
            awscli==1.45.11 boto3==1.43.11 cfn-lint==1.51.0 'moto[server]==5.2.1'
          micromamba create -q -y -p /opt/terraform --override-channels -c conda-forge terraform=1.15.5
          printf '%s\n' /opt/python/bin /opt/terraform/bin >>"$GITHUB_PATH"
      - if: ${{ !inputs.faults }}
        run: .ci/run ${{ inputs.targets }}

      - name: Prepare for the faults
        if: inputs.faults
        run: |
          micromamba create -q -y -p /opt/stores --override-channels -c conda-forge \
            garage=2.2.0 seaweedfs=4.18
          echo /opt/stores/bin >>"$GITHUB_PATH"
          curl -fsSL --retry 3 -o /opt/psa.yaml \
            https://raw.githubusercontent.com/ipfs/pinning-services-api-spec/v1.0.0/ipfs-pinning-service.yaml
          # A container does not see the loop devices that the kernel adds after its start.
          for n in $(seq 0 63); do test -e "/dev/loop$n" || mknod "/dev/loop$n" b 7 "$n"; done
      - name: Run the faults
        if: inputs.faults
        shell: bash # has pipefail
        env:
          UNDERLAY_PSA_SPEC: /opt/psa.yaml
          UNDERLAY_COLD_MIB: 2000 # the default needs 30 GB
        run: .ci/run ${{ inputs.targets }} 2>&1 | tee /tmp/faults.log
      - name: Check that no test was skipped
        if: inputs.faults
        run: if grep -B 2 -e '--- SKIP' /tmp/faults.log; then exit 1; fi
      - name: Collect the failing inputs of the fuzzer
        if: failure() && inputs.faults
        run: |
          mkdir /tmp/inputs
          git ls-files -z --others '*/testdata/fuzz/*' | xargs -0 -r cp --parents -t /tmp/inputs
      - uses: actions/upload-artifact@v6
        if: failure() && inputs.faults
        with:
          name: ${{ inputs.targets }}
          path: |
            /tmp/faults.log
            /tmp/inputs
          if-no-files-found: ignore
