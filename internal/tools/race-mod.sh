#!/usr/bin/env bash
# Writes DIR/go.mod, which builds this module with a copy of kubo that suits the race detector.
#
# Kubo sets globals of boxo whenever it builds a node, while the other nodes of a test read them.
# The copy writes them only if they change. Building kubo without the detector instead would hide
# the synchronization in generic code that it shares with other packages.
set -euo pipefail
dir=${1:?usage: race-mod.sh DIR}

go mod download github.com/ipfs/kubo
source=$(go list -m -f '{{.Dir}}' github.com/ipfs/kubo)
mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
rm -rf "$dir/kubo"
cp -R "$source" "$dir/kubo"
chmod -R u+w "$dir/kubo"

file=core/node/groups.go
sed -E 's/^([[:space:]]+)((uio|merkledag)\.[A-Za-z]+) = (.*)$/\1if v := \4; v != \2 { \2 = v }/' \
	"$source/$file" >"$dir/kubo/$file"
if cmp -s "$source/$file" "$dir/kubo/$file"; then
	echo "kubo's $file sets no globals any more; remove $0" >&2
	exit 1
fi

cp go.mod go.sum "$dir"
go mod edit -replace "github.com/ipfs/kubo=$dir/kubo" "$dir/go.mod"
