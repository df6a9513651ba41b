#!/usr/bin/env bash
# images.sh DIRECTORY builds deploy/container/Dockerfile with buildah, and saves the image as
# underlay.tar. It also saves pause.tar, the image that holds the namespaces of a pod. The
# previous release becomes previous.tar, with its chart in the folder previous-chart.
#
# It needs root and a mirror of Debian, but no registry; see bases.sh.
set -euo pipefail
mkdir -p "$1"
out=$(realpath "$1")
cd "$(dirname "$0")/../.."
# shellcheck source=test/kubetest/bases.sh
source test/kubetest/bases.sh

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
