#!/usr/bin/env bash
# Runs a tool for the go command (-toolexec), and keeps the programs that the linker makes.
#
# Go's build cache has no test programs, and one that contains kubo takes seconds to link. The key
# is the build ID, which the go command derives from all inputs of the link. The three latest
# programs of each package stay.
set -euo pipefail
[[ ${1##*/} == link && $2 != -V* ]] || exec "$@"

out="" id=""
for arg; do
	[[ ${previous:-} != -o ]] || out=$arg
	[[ $arg != -buildid=* ]] || id=${arg#-buildid=}
	previous=$arg
done
[[ -n $out && -n $id ]] || exec "$@"

cache=${XDG_CACHE_HOME:-$HOME/.cache} # as os.UserCacheDir
[[ $OSTYPE != darwin* ]] || cache=$HOME/Library/Caches
dir=$cache/underlay-tests/linked/${TOOLEXEC_IMPORTPATH//[^a-zA-Z0-9.]/_}
kept=$dir/${id//\//.}
if cp "$kept" "$out" 2>/dev/null; then
	touch -c "$kept"
	exit
fi
GOGC=off "$@" # the linker frees little
mkdir -p "$dir"
cp "$out" "$kept.$$"
mv "$kept.$$" "$kept"
# shellcheck disable=SC2012 # build IDs are plain names
ls -t "$dir" | tail -n +4 | while read -r old; do rm -f "$dir/$old"; done
