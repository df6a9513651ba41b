#!/usr/bin/env bash
# store-cold.sh PROGRAM ARCHIVE lets a release store a cluster with cold packs, for TestStoredBefore.
# It needs Linux, curl, jq and zstd.
#
#   store-cold.sh ./underlay cold-by-COMMIT.tar.zst
set -euo pipefail
program=$(realpath "$1") archive=$(realpath "$2")
dir=/tmp/underlay-stored # the peers record the path of their place
mkdir "$dir" "$dir/cold"
cd "$dir"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

await() {
	for _ in {1..600}; do
		if "$@"; then return; fi
		sleep 0.2
	done
	echo "gave up waiting for: $*" >&2
	exit 1
}

echo "storage: {max: 6MiB, cold: $dir/cold}" >settings.yaml
XDG_RUNTIME_DIR=$dir/run UNDERLAY_TEST_COLD_PACK_SIZE=1MiB \
	"$program" dev --dir "$dir" --config settings.yaml >dev.log &
await test -s cluster.json
api=$(jq -r '.peers[0].api' cluster.json)
curl -fsS -H 'Content-Type: application/json' -d '{"name": "admin", "scopes": ["admin"]}' \
	"$api/access/tokens" | jq -r .token >admin.token
call() { curl -fsS -H "Authorization: Bearer $(cat admin.token)" "$api$1" "${@:2}"; }

# Each block differs, and all compress well. The files need several times the room of a disk.
echo '# content' >answers.txt
for version in 0 1; do
	seq -f "$version%01022.0f" 5000 >file
	cid=$(call "/api/v0/add?cid-version=$version" -F file=@file | jq -r .Hash)
	echo "$cid $(sha256sum file | cut -c -16)" >>answers.txt
done
echo '# allocations' >>answers.txt
call /allocations | jq -c . >>answers.txt

isCold() {
	call /overview | jq -e 'all(.peers[]; .pins.total == 2 and .pins.queued + .pins.pinning == 0 and
		.cold.bytes > 8e6 and .cold.waiting == 0)' >/dev/null
}
await isCold
kill %1
wait
for peer in peer?; do
	local=$(cat "$peer"/data/ipfs/packs/*.car | wc -c)
	echo "$peer keeps $local bytes of packs on its disk"
	[ "$local" -lt 5000000 ] # less than one file
done
tar -c --sort=name --owner=0 --group=0 --numeric-owner secret admin.token answers.txt cold peer?/data |
	zstd -qf -9 --long=27 -o "$archive"
