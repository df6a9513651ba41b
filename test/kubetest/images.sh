#!/usr/bin/env bash
# images.sh DIRECTORY builds deploy/container/Dockerfile with buildah, and saves the image as
# underlay.tar. It also saves pause.tar, the image that holds the namespaces of a pod.
#
# It needs root and a mirror of Debian, but no registry: it makes the two base images itself, from
# Debian's packages and this machine's Go. Later runs reuse them.
set -euo pipefail
mkdir -p "$1"
out=$(realpath "$1")
cd "$(dirname "$0")/../.."
dockerfile=deploy/container/Dockerfile
store=${XDG_CACHE_HOME:-$HOME/.cache}/underlay-images
{ read -r golang && read -r debian; } < <(awk '$1 == "FROM" {print $2}' $dockerfile)
export BUILDAH_ISOLATION=chroot BUILDAH_FORMAT=docker

buildah() { command buildah --root "$store/layers" --runroot "$store/run" "$@"; }
exists() { buildah inspect --type image "$1" &>/dev/null; }

make_debian() {
	local container suite=${debian#*:}
	container=$(buildah from scratch)
	debootstrap --variant=minbase "${suite%-slim}" "$(buildah mount "$container")" >/dev/null
	buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
	buildah run "$container" sh -c 'apt-get clean && rm -r /usr/share/doc/* /usr/share/locale/* /var/lib/apt/lists/*'
	buildah commit --quiet --rm "$container" "$debian"
}

make_golang() {
	local container
	container=$(buildah from --pull-never "$debian")
	buildah run "$container" sh -c 'apt-get update && apt-get install -y --no-install-recommends git' >/dev/null
	buildah copy "$container" "$(go env GOROOT)" /usr/local/go
	buildah config --env PATH=/usr/local/go/bin:/usr/bin --env GOPATH=/go --env GOTOOLCHAIN=local "$container"
	buildah commit --quiet --rm "$container" "$golang"
}

make_pause() {
	local container
	container=$(buildah from --pull-never "$debian")
	buildah config --entrypoint '["sleep", "infinity"]' --user 65535:65535 "$container"
	buildah commit --quiet --rm "$container" pause
}

exists "$debian" || make_debian
exists "$golang" || make_golang
exists pause || make_pause

# With this machine's modules and build cache, the build takes seconds instead of minutes.
go mod download
buildah build --pull-never --layers --file $dockerfile --tag underlay \
	--volume "$(go env GOMODCACHE):/go/pkg/mod" --volume "$(go env GOCACHE):/root/.cache/go-build" .
for image in underlay pause; do
	rm -f "$out/$image.tar"
	buildah push --quiet $image "docker-archive:$out/$image.tar:$image:latest"
done
buildah rmi --prune >/dev/null
