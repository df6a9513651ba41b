#!/usr/bin/env bash
# package.sh DIRECTORY [ARCH] builds a .deb and an .rpm of the program. The files of a development version
# are named after its commit. Earlier builds move to DIRECTORY/earlier: a rollback may need them, and the
# manual's pattern must match only the new one.
set -euo pipefail
cd "$(dirname "$0")/../.."
build=$(bin/underlay version --quiet)
VERSION=$build
# With uncommitted changes, or outside a clone, no commit describes the files.
if [[ $build == *-dev* ]] && [[ $build == *-dev || -n $(git status --porcelain) ]]; then
	build+=.$(date -u +%Y%m%d%H%M%S)
fi
ARCH=${2:-$(go env GOARCH)}
export VERSION ARCH
mkdir -p bin/linux
if [ "$(go env GOOS)/$(go env GOARCH)" = "linux/$ARCH" ]; then
	ln -f bin/underlay bin/linux/underlay
else
	CGO_ENABLED=0 GOOS=linux GOARCH=$ARCH go build -trimpath -ldflags '-s -w' -o bin/linux/underlay ./cmd/underlay
fi
deploy/package/papers.sh bin/papers
deploy/package/pack.sh "$1" "underlay_${build}_$ARCH"
for file in "$1"/underlay_*_"$ARCH".{deb,rpm}; do
	if [ "${file%.*}" != "$1/underlay_${build}_$ARCH" ]; then
		mkdir -p "$1/earlier"
		mv "$file" "$1/earlier/"
	fi
done
# deploy/aws/upload reads these lines. Most versions of macOS have only shasum.
sum=(sha256sum)
command -v sha256sum >/dev/null || sum=(shasum -a 256)
(cd "$1" && "${sum[@]}" "underlay_${build}_$ARCH".*)
