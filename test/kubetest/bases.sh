#!/usr/bin/env bash
# bases.sh makes stand-ins for the two base images of the Dockerfile, from Debian's packages and this
# machine's Go. Later runs reuse them. The scripts images.sh here and in test/dockertest source it
# in the root of the repository.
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

exists "$debian" || make_debian
exists "$golang" || make_golang
