#!/usr/bin/env bash
# Makes the two pictures of the README from a real cluster on loopback.
#
#     make build && docs/pictures/record.sh
#
# It needs chromium, curl, jq, pngquant and termtosvg, which Debian has under these names. The
# cluster uses the default ports, or 300 ports from PORT upwards.
set -euo pipefail
script=$(realpath "$0")
pictures=$(dirname "$script")
export PATH="$pictures/../../bin:$PATH"

# say starts a new scene.
say() { printf '\033[H\033[2J\033[33m# %s\033[0m\n' "$1"; sleep 1; }

# run types a command, runs it, and pauses for the reader.
run() {
	printf '\033[32m$\033[0m '
	for word in $1; do printf '%s ' "$word"; sleep 0.1; done
	echo
	eval "$1" || [ "$1" = "underlay status" ] # which fails while a peer is down
	sleep "${2:-1}"
}

# await repeats a condition for up to a minute.
await() {
	local end=$((SECONDS + 60))
	while ((SECONDS < end)); do "$@" &>/dev/null && return; sleep 0.3; done
	echo "gave up waiting for: $*" >&2
	return 1
}

# peer3 succeeds if the new peer has both pins and one of the given roles.
peer3() { grep -E "^peer3 +($1) +0 +2 +0 +0 .* up$" <(underlay status); }

# healthy succeeds when the new peer has replaced the old one.
healthy() { underlay status && peer3 'follower|leader'; }

# scenes is the recording. Nothing in it is cut or accelerated.
scenes() {
	local site api
	api=$(jq -er .endpoint.api cluster.json)
	site=$(jq -er .endpoint.gateway cluster.json)/ipns/holiday/
	say "Three peers act as one IPFS node, at $api. Share a folder:"
	run "underlay publish holiday"
	run "curl $site" 3

	say "Kill a peer. Reads and writes go on:"
	run "kill -9 $(jq '.peers[2].pid' cluster.json)"
	run "curl $site"
	run "curl -F file=@report.pdf $api/api/v0/add"
	run "underlay status" 4

	say "Replace it with an empty machine. It fetches everything by itself:"
	run "rm -r peer3/data" 0.5
	run "underlay daemon --config peer3/underlay.yaml &>log &" 0
	new=$!
	trap 'kill -9 $new' EXIT
	SECONDS=0
	await peer3 '[a-z]+'
	echo "# It holds all content after $SECONDS s."
	await healthy
	echo "# It has the old peer's vote after $SECONDS s."
	run "underlay status" 0
	touch recorded
}

if [ "${1:-}" = scenes ]; then
	scenes
	exit
fi

work=$(mktemp -d)
cd "$work"
export XDG_RUNTIME_DIR=$work
underlay dev --dir . --base-port "${PORT:-0}" >dev.log 2>&1 &
trap 'kill $(jobs -p); wait; rm -rf "$work"' EXIT
await test -s cluster.json
UNDERLAY_API=$(jq -er '.peers[0].api' cluster.json)
export UNDERLAY_API

mkdir holiday
echo '<h1>Holiday</h1>' >holiday/index.html
for day in $(seq 20); do head -c 500000 /dev/urandom >"holiday/day-$day.jpg"; done
head -c 800000 /dev/urandom >report.pdf

mkfifo keyboard # termtosvg stops at the end of its input
termtosvg record demo.cast --screen-geometry 106x27 --command "$script scenes" <>keyboard
test -e recorded
termtosvg render demo.cast "$pictures/demo.svg" --template window_frame \
	--min-frame-duration 80 --loop-delay 6000

underlay daemon --config peer3/underlay.yaml &>log & # the recording has ended it
await healthy
sandbox=()
[ "$(id -u)" != 0 ] || sandbox=(--no-sandbox)
chromium --headless "${sandbox[@]}" --disable-gpu --disable-quic --no-first-run --hide-scrollbars \
	--disable-background-networking --disable-component-update --disable-sync \
	--host-resolver-rules='MAP * ~NOTFOUND, EXCLUDE 127.0.0.1' --user-data-dir=browser \
	--window-size=1200,664 --screenshot=console.png "$UNDERLAY_API/ui/" 2>browser.log
pngquant --force --strip --output "$pictures/console.png" console.png
