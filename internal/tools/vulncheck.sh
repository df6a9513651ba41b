#!/usr/bin/env bash
# vulncheck.sh GOVULNCHECK ARGUMENT... runs govulncheck, and fails unless each finding is accepted.
#
# govulncheck cannot ignore an advisory, and a check that always fails would hide the next one.
# "Vulnerabilities" in proxy/rpc/DESIGN.md has the reason for each accepted advisory.
set -euo pipefail
accepted="GO-2024-3218"

status=0
report=$("$@") || status=$?
echo "$report"
((status == 3)) || exit $status # 3 stands for findings

found=$(sed -n 's/^Vulnerability #[0-9]*: //p' <<<"$report")
for advisory in ${found:?govulncheck has findings in an unknown format}; do
	if [[ " $accepted " != *" $advisory "* ]]; then
		echo "$advisory is new; upgrade its module, or see proxy/rpc/DESIGN.md" >&2
		exit 1
	fi
done
echo "All findings are accepted: $accepted"
