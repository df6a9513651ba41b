#!/usr/bin/env bash
# version.sh VERSION prints the version of the packages of a program that reports VERSION.
#
#   a release        0.8.0-2
#   a commit         0.8.0-2~dev.20270105122130.1.28f370d4a1    its time, a count and its hash
#   changed sources  the same, followed by the time of the build
#
# dpkg and rpm both sort a tilde before the end, so each commit precedes its release. The revision is 2,
# because installed development packages may have a release's plain number, which rpm reads as revision 1.
set -euo pipefail
cd "$(dirname "$0")/../.."
export TZ=UTC
number=${1%%-*}
if [[ $1 != *-dev* ]]; then
	candidate=${1#"$number"}
	echo "$number-2${candidate:+~}${candidate#-}"
	exit
fi

now=$(date +%Y%m%d%H%M%S)
# git archive fills this in; see .gitattributes. An archive may have been changed since.
# shellcheck disable=SC2016
archived='$Format:%ct %H$'
if [ -e .git ]; then
	commit=$(git log -1 --no-show-signature --format='%ct %H')
	# A shallow clone cannot count all commits, so the time orders them. A rebase gives one time to
	# several, and the count orders those.
	count=$(git rev-list --count --since="@${commit% *} +0000" HEAD)
	changed=$(git status --porcelain)
elif [[ $archived != *Format* ]]; then
	commit=$archived count=1 changed=unknown
else
	echo "$number-2~dev.$now"
	exit
fi
seconds=${commit% *} hash=${commit#* }
# The first form is GNU's, and the second is BSD's.
time=$(date -d "@$seconds" +%Y%m%d%H%M%S 2>/dev/null || date -r "$seconds" +%Y%m%d%H%M%S)
echo "$number-2~dev.$time.$count.${hash:0:10}${changed:+.$now}"
