# The manual as a website, for make docs and the gateway's benchmark.
site_name: underlay
site_dir: bin/docs
strict: true
theme:
  name: mkdocs
  highlightjs: false # would load a script from a CDN
markdown_extensions:
  - sane_lists # a numbered list keeps its numbers after a block of output
hooks:
  - internal/tools/mkdocs_hooks.py

# These paths begin at the root of the repository; see the hooks.
nav:
  - Start:
      - Introduction: README.md
      - docs/start.md
      - docs/concepts.md
      - docs/benchmarks.md
  - Use:
      - docs/use/pin.md
      - docs/use/website.md
      - docs/use/s3-backups.md
      - docs/use/mirror.md
      - docs/use/volunteer.md
      - docs/use/publish-pins.md
      - docs/use/come-back.md
      - docs/clients/README.md
  - Operate:
      - Install:
          - docs/operate/install.md
          - docs/operate/aws.md
          - docs/operate/kubernetes.md
          - docs/operate/networks.md
          - docs/operate/public-network.md
      - Maintain:
          - docs/operate/alerts.md
          - docs/operate/grow.md
          - docs/operate/cold.md
          - docs/operate/backup.md
          - docs/operate/upgrade.md
          - docs/operate/repair.md
      - Move in:
          - docs/operate/move.md
          - docs/operate/from-kubo-container.md
          - docs/operate/from-minio.md
          - docs/operate/from-pinata.md
      - Control access:
          - docs/operate/sign-in.md
          - docs/operate/secret.md
          - docs/operate/content-policy.md
      - Serve websites:
          - docs/operate/public-gateway.md
          - docs/operate/domains.md
          - docs/operate/cloudflare.md
          - docs/operate/publish-from-ci.md
  - Reference:
      - docs/reference/commands.md
      - docs/reference/cli.md
      - docs/reference/settings.md
      - docs/reference/kubo-settings.md
      - docs/reference/access.md
      - docs/reference/rest.md
      - docs/reference/uploads.md
      - docs/reference/cids.md
      - docs/reference/gateway.md
      - docs/reference/names.md
      - docs/reference/websites.md
      - docs/reference/s3.md
      - docs/reference/private-buckets.md
      - docs/reference/console.md
      - docs/reference/lists.md
      - docs/reference/backups.md
      - docs/reference/limits.md
      - docs/reference/formats.md
  - Project:
      - CHANGELOG.md
      - SECURITY.md
      - CONTRIBUTING.md
      - Design: docs/design/overview.md
      - docs/design/loops.md
