#!/usr/bin/env bash
# chart.sh DIRECTORY VERSION REPOSITORY packs the Helm chart of a release. Its default image is that
# version in the given repository, so it installs without values.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=$1 version=${2#v} repository=$3
copy=$(mktemp -d)
trap 'rm -r "$copy"' EXIT
cp -r deploy/kubernetes/. "$copy"
sed -e "s|^  repository: .*|  repository: $repository|" -e "s|^  tag: .*|  tag: '$version'|" \
	deploy/kubernetes/values.yaml >"$copy/values.yaml"
helm package "$copy" --version "$version" --app-version "$version" --destination "$out"
