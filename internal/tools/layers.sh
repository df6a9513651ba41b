#!/usr/bin/env bash
# Checks the direction of imports between the top folders. Tests may import more.
set -euo pipefail
cd "$(dirname "$0")/../.."
module=$(go list -m)

# Every top folder, and the others that its packages may import.
declare -A allowed=(
	[api]=""
	[bench]=""
	[cmd]="api client config consensus gateway internal peer proxy"
	[client]="api internal"
	[config]="internal"
	[consensus]="internal"
	[docs]="" # examples of clients
	[gateway]="internal"
	[internal]="api"
	[peer]="api consensus internal"
	[proxy]="api consensus internal"
	[test]="api client config consensus gateway internal peer proxy"
)

fail=0
while read -r pkg imports; do
	name=${pkg#"$module"/}
	top=${name%%/*}
	[[ -v allowed[$top] ]] || { echo "$name: add its folder to internal/tools/layers.sh" >&2; fail=1; continue; }
	for import in $imports; do
		[[ $import == "$module"/* ]] || continue
		dep=${import#"$module"/}
		[[ " $top ${allowed[$top]} " == *" ${dep%%/*} "* ]] && continue
		echo "$name must not import $dep" >&2
		fail=1
	done
done < <(go list -f '{{.ImportPath}} {{join .Imports " "}}' ./...)
exit $fail
