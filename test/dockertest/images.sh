#!/usr/bin/env bash
# images.sh DIRECTORY fetches everything that engine.sh needs, since that has no network: Debian's
# packages of Docker, and stand-ins for the three images that deploy/container takes from a registry.
#
# It needs root and a mirror of Debian. Later runs reuse the downloads.
set -euo pipefail
mkdir -p "$1/packages/partial"
out=$(realpath "$1")
cd "$(dirname "$0")/../.."
# shellcheck source=test/kubetest/bases.sh
source test/kubetest/bases.sh
haproxy=$(awk '$1 == "image:" && $2 ~ /^haproxy:/ {print $2}' deploy/container/ipfs.yaml)
packages=$(sed -n 's/.*--no-install-recommends \(.*\) \\$/\1/p' "$dockerfile")

# The Dockerfile's apt-get finds its packages in the cache. Whatever command starts a peer, the
# variables keep it out of the public network, and let it store files on a disk that is 90% full.
make_offline_debian() {
	local container
	container=$(buildah from --pull-never "$debian")
	buildah run "$container" sh -ec "apt-get update
		apt-get install -y --download-only --no-install-recommends $packages
		echo 'Acquire::Retries 0;' >/etc/apt/apt.conf.d/offline" >/dev/null
	buildah config --env UNDERLAY_PUBLIC_NETWORK=false --env UNDERLAY_STORAGE_MAX=5GB "$container"
	buildah commit --quiet --rm "$container" "$1"
}

# The real image has BusyBox's wget too, runs as another user than root, and stops gracefully.
make_haproxy() {
	local container
	container=$(buildah from --pull-never "$debian")
	buildah run "$container" sh -ec 'apt-get update
		apt-get install -y --no-install-recommends busybox haproxy
		ln -s /bin/busybox /usr/local/bin/wget' >/dev/null
	buildah config --user haproxy --stop-signal SIGUSR1 \
		--cmd 'haproxy -W -db -f /usr/local/etc/haproxy/haproxy.cfg' "$container"
	buildah commit --quiet --rm "$container" "$haproxy"
}

# save IMAGE NAME writes an image that Docker loads as NAME.
save() {
	local file=$out/${2%:*}.tar
	rm -f "$file"
	buildah push --quiet "$1" "docker-archive:$file:docker.io/library/$2"
}

offline=offline-$(cksum <<<"$debian $packages $(declare -f make_offline_debian)" | tr " " -)
exists "$offline" || make_offline_debian "$offline"
exists "$haproxy" || make_haproxy
save "$offline" "$debian"
save "$golang" "$golang"
save "$haproxy" "$haproxy"

apt=(apt-get -qq -o "Dir::Cache::archives=$out/packages" -o APT::Sandbox::User=root)
"${apt[@]}" install --download-only --no-install-recommends docker.io iptables
"${apt[@]}" autoclean
go mod download
