# The packages .deb and .rpm, made by `make package` from the root of the repository.
name: underlay
arch: ${ARCH}
platform: linux
version: ${NUMBER}
release: ${REVISION}
section: net
maintainer: The underlay authors <underlay@example.org>
description: |
  An IPFS cluster peer in one program: node, replicated pinset, gateway and private APIs.
license: MIT OR Apache-2.0
umask: 0o022
contents:
  - {src: bin/linux/underlay, dst: /usr/bin/underlay, file_info: {mode: 0755}}
  - {src: deploy/systemd/underlay.service, dst: /usr/lib/systemd/system/underlay.service}
  - {src: deploy/systemd/underlay-backup.service, dst: /usr/lib/systemd/system/underlay-backup.service}
  - {src: deploy/systemd/underlay-backup.timer, dst: /usr/lib/systemd/system/underlay-backup.timer}
  - {src: deploy/package/scripts/aws-boot, dst: /usr/lib/underlay/aws-boot, file_info: {mode: 0755}}
  - {src: deploy/package/scripts/aws-report, dst: /usr/lib/underlay/aws-report, file_info: {mode: 0644}}
  - {src: deploy/package/scripts/aws-volume, dst: /usr/lib/underlay/aws-volume, file_info: {mode: 0644}}
  - {src: deploy/package/underlay.yaml, dst: /etc/underlay/underlay.yaml, type: config|noreplace, file_info: {mode: 0644}}
  # postinstall.sh recognizes unchanged settings by this copy.
  - {src: deploy/package/underlay.yaml, dst: /usr/share/underlay/underlay.yaml, file_info: {mode: 0644}}
  - {dst: /etc/underlay, type: dir, file_info: {mode: 0755}}
  # rpm would give the data directory to root at each upgrade, under the running peer. postinstall.sh creates it there.
  - {dst: /var/lib/underlay, type: dir, file_info: {mode: 0750}, packager: deb}
  - {src: deploy/monitoring/*, dst: /usr/share/underlay/monitoring/}
  - {src: deploy/nginx/underlay.conf, dst: /usr/share/underlay/nginx/underlay.conf, file_info: {mode: 0644}}
  - {src: 'docs/**.md', dst: /usr/share/doc/underlay}
  - {src: bin/papers/underlay.1, dst: /usr/share/man/man1/underlay.1}
  - {src: bin/papers/underlay.bash, dst: /usr/share/bash-completion/completions/underlay}
  - {src: bin/papers/underlay.zsh, dst: /usr/share/zsh/vendor-completions/_underlay, packager: deb}
  - {src: bin/papers/underlay.zsh, dst: /usr/share/zsh/site-functions/_underlay, packager: rpm}
  - {src: bin/papers/underlay.fish, dst: /usr/share/fish/vendor_completions.d/underlay.fish}
  - {src: CHANGELOG.md, dst: /usr/share/doc/underlay/CHANGELOG.md}
  - {src: LICENSE-MIT, dst: /usr/share/doc/underlay/LICENSE-MIT}
  - {src: LICENSE-APACHE, dst: /usr/share/doc/underlay/LICENSE-APACHE}
overrides:
  deb: {depends: [passwd, curl, e2fsprogs, util-linux]}
  rpm: {depends: [shadow-utils, curl, diffutils, e2fsprogs, util-linux]}
scripts:
  postinstall: deploy/package/scripts/postinstall.sh
  preremove: deploy/package/scripts/preremove.sh
  postremove: deploy/package/scripts/postremove.sh
