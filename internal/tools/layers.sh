#!/usr/bin/env bash
# Checks the rules of docs/design/overview.md, "Rules". Tests may import more.
set -euo pipefail
cd "$(dirname "$0")/../.."
module=$(go list -m)

# rule_of sets allowed to the other top folders that the packages of one may import. It fails for
# any other name.
rule_of() {
	case $1 in
	api | bench | docs) allowed="" ;; # docs has examples of clients
	cli) allowed="api client internal" ;;
	client) allowed="api internal" ;;
	cmd | test) allowed="api cli client config consensus feature gateway internal peer proxy" ;;
	config | gateway) allowed="internal" ;;
	consensus) allowed="api internal" ;;
	feature) allowed="api cli client consensus gateway internal peer proxy" ;;
	internal) allowed="api" ;;
	peer) allowed="api consensus internal" ;;
	proxy) allowed="api consensus internal peer" ;;
	*) return 1 ;;
	esac
}

# The features, in the order in which the daemon opens them.
read -ra features <<<"$(awk -F '[(.,]' '/^\t\tuse\(/ && $3 == "Open" { printf "%s ", $2 }' cmd/underlay/features.go)"

# Each line has a package and one of its imports, without the module's name.
imports=$(go list -f '{{range .Imports}}{{$.ImportPath}} {{.}}{{"\n"}}{{end}}' ./... |
	sed "s|$module/||g")

failed=0
broken() {
	echo "rule $1: $2" >&2
	failed=1
}

# position prints the place of a package's feature in the list, or nothing.
position() {
	local name=${1#feature/} i
	for i in "${!features[@]}"; do
		[[ ${features[i]} != "${name%%/*}" ]] || echo "$i"
	done
}

# Packages whose names end in "test" help tests.
while read -r pkg import; do
	top=${pkg%%/*}
	rule_of "$top" || { broken 1 "$pkg: add its folder to $0"; continue; }
	[[ $pkg != *test && " $top $allowed " != *" ${import%%/*} "* ]] || continue
	! rule_of "${import%%/*}" || broken 1 "$pkg must not import $import"
done <<<"$imports"

if grep -E '^feature/[^ ]+ (cli|client|feature/[^ ]+cli)$' <<<"$imports" | grep -vE '^[^ ]+(cli|test) ' >&2; then
	broken 1 "only a feature's commands, such as feature/s3/s3cli, import the command line or the client"
fi

for folder in feature/*/; do
	[[ -n $(position "$folder") ]] || broken 2 "$folder has no line in cmd/underlay/features.go"
done
while read -r pkg import; do
	(($(position "$import") + 0 <= $(position "$pkg") + 0)) ||
		broken 2 "$pkg must not import $import, which is opened after it"
done < <(grep -E '^feature/[^ ]+ feature/' <<<"$imports")
for folder in feature/*/*cli; do
	grep -q "${folder##*/}.Feature()" cmd/underlay/commands/features.go ||
		broken 2 "$folder has no line in cmd/underlay/commands/features.go"
done
opens="($(IFS='|' && echo "${features[*]}"))\.Open"
if git grep --untracked -nwE "$opens" -- '*.go' ':!*_test.go' ':!cmd/underlay/features.go' >&2; then
	broken 2 "only cmd/underlay/features.go opens a feature"
fi

if grep -E '^proxy[^ ]* consensus/(records|leadertask)$' <<<"$imports" >&2; then
	broken 3 "proxy stores nothing and runs no leader task; move that to peer or to a feature"
fi

features_only='(authz\.For(Name|Bucket|Request)|space\.(Bucket|Object|Move|PSA|Cert))'
if git grep --untracked -nwE "$features_only" -- {peer,proxy,gateway}/'*.go' ':!*_test.go' >&2; then
	broken 4 "the core knows no feature's claims or values; ask pins.Resource"
fi
features_status='(FaultyBuckets|Uncertified|BackupVitals|api\.Alert(Buckets|HTTPS|Backup))'
if git grep --untracked -nwE "$features_status" -- {peer,proxy,gateway}/'*.go' ':!*_test.go' >&2 ||
	git grep --untracked -nE '^[^/]*([Bb]ucket|\.Backup([^[:alnum:]_]|$))' -- 'peer/overview/*.go' ':!*_test.go' >&2; then
	broken 4 "the core knows no feature's status; add an overview.Section to the feature"
fi
if git grep --untracked -niE '^[^/]*(bucket|Only\.Name)' -- 'peer/restore/*.go' ':!*_test.go' >&2; then
	broken 4 "the core knows no feature's rules for a restore; implement restore.PartProvider"
fi

while read -r pkg; do
	users=$(awk -v p="$pkg" '$2 == p {sub("/.*", "", $1); print $1}' <<<"$imports" |
		{ grep -vxE 'test|bench' || true; } | sort -u)
	(($(wc -w <<<"$users") >= 2)) || broken 5 "only ${users:-no folder} uses $pkg; move it there"
done < <(go list ./internal/... | sed "s|$module/||")
if grep -E '^internal/[^ ]+ github.com/(ipfs/kubo|ipfs-cluster)' <<<"$imports" >&2; then
	broken 5 "internal imports neither kubo nor IPFS Cluster"
fi

# Tests in cmd/underlay check the rest of rule 6, and rule 7.
for folder in feature/*/; do
	if git grep --untracked -qE '\.(CommitUses|StoreAndClaim|Claim)\(' -- "$folder" ':!*_test.go'; then
		[[ -f ${folder}contract_test.go ]] || broken 6 "$folder claims content, but has no contract_test.go"
	fi
done

exit $failed
