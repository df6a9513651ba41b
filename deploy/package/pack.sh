#!/usr/bin/env bash
# pack.sh DIRECTORY NAME packs bin/linux/underlay and bin/papers into NAME.deb and NAME.rpm. The program's
# VERSION and its ARCH are in the environment.
set -euo pipefail
full=$(deploy/package/version.sh "$VERSION")
export NUMBER=${full%%-*} REVISION=${full#*-}
for kind in deb rpm; do
	bin/nfpm package --config deploy/package/nfpm.yaml --packager $kind --target "$1/$2.$kind"
done
