#!/usr/bin/env bash
# images.sh DIRECTORY builds deploy/container/Dockerfile with buildah, and saves the image as
# underlay.tar. It also saves pause.tar, the image that holds the namespaces of a pod. The
# previous release becomes previous.tar, with its chart in the folder previous-chart.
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

# build IMAGE TREE uses this machine's modules and build cache, which saves minutes. An earlier release
# names another version of Go, and is built with the current one.
build() {
	go -C "$2" mod download
	buildah build --pull-never --layers --from "$golang" --file "$2/$dockerfile" --tag "$1" \
		--volume "$(go env GOMODCACHE):/go/pkg/mod" --volume "$(go env GOCACHE):/root/.cache/go-build" "$2"
}

# export_previous DIRECTORY writes the source of the last release in the table of CONTRIBUTING.md.
export_previous() {
	local commit
	commit=$(awk '/^\| [0-9.]+ \| [0-9a-f]+ \|$/ {commit = $4} END {print commit}' CONTRIBUTING.md)
	rm -rf "$1"
	mkdir "$1"
	git archive "$commit" | tar -x -C "$1"
}

exists "$debian" || make_debian
exists "$golang" || make_golang
exists pause || make_pause

build underlay .
export_previous "$store/previous"
build previous "$store/previous"
rm -rf "$out/previous-chart"
cp -r "$store/previous/deploy/kubernetes" "$out/previous-chart"
for image in underlay previous pause; do
	rm -f "$out/$image.tar"
	buildah push --quiet $image "docker-archive:$out/$image.tar:$image:latest"
done
buildah rmi --prune >/dev/null
