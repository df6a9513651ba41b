#!/usr/bin/env bash
# Runs every fuzz target of the module for SECONDS each, two at a time. If that would take longer
# than TOTAL seconds, the build included, each one gets less. Usage: fuzz.sh SECONDS TOTAL
#
# go test -fuzz instruments all dependencies, which takes minutes with kubo. This script instruments
# only the packages of this module, because they have the parsers under test.
set -euo pipefail
cd "$(dirname "$0")/../.."
each=$1 total=$2
module=$(go list -m)
corpus=$(go env GOCACHE)/fuzz # the cache of go test
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT

fail=0
# start runs a command in the background, next to at most one other.
start() {
	while (($(jobs -rp | wc -l) >= 2)); do
		wait -n || fail=1
	done
	"$@" &
}
# finish waits for all commands.
finish() {
	while (($(jobs -p | wc -l) > 0)); do
		wait -n || fail=1
	done
	((fail == 0)) || exit 1
}

# fuzz runs a target in the folder of its seeds, and leaves a failing input there. It limits the
# time for minimizing inputs, which could otherwise use up all of it.
fuzz() {
	local out
	if ! out=$(cd "$1" && GOMAXPROCS=1 timeout $((each + 120)) "$bin/${1##*/}.test" -test.run '^$' \
		-test.fuzz "^$2\$" -test.fuzztime "${each}s" -test.fuzzminimizetime 1s \
		-test.fuzzcachedir "$corpus/$module/$1" 2>&1); then
		echo "FAIL $1 $2"$'\n'"$out"
		return 1
	fi
	echo "$1 $2: $(grep -o 'execs: [0-9]*' <<<"$out" | tail -1)"
}

mapfile -t targets < <(git grep -oE --untracked '^func Fuzz[A-Za-z]+' -- '*_test.go' | sed -E 's#/[^/]*:func # #')
mapfile -t packages < <(printf './%s\n' "${targets[@]% *}" | sort -u)
for package in "${packages[@]}"; do
	go test -c -vet=off -gcflags "$module/...=-d=libfuzzer" -ldflags '-s -w' -o "$bin/" "$package"
done
share=$(((total - SECONDS) * 2 / ${#targets[@]})) # of the remaining time
((each <= share)) || each=$((share > 3 ? share : 3))
for target in "${targets[@]}"; do
	read -r package name <<<"$target"
	start fuzz "$package" "$name"
done
finish
