#!/usr/bin/env bash
# The requests to AWS that up and upload share. All scripts in this folder also run on macOS, with
# bash 3.2, and with versions 1 and 2 of the AWS command line.
# shellcheck disable=SC2034 # the callers read answer and account

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT

# fail LINE... ends the script.
fail() {
	printf '%s\n' "${0##*/}: $1" "${@:2}" >&2
	exit 1
}

# request ARGUMENT... calls AWS, and sets answer. After a failure it sets error.
request() {
	answer=$(aws "$@" --output text 2>"$scratch/error") && return
	error="aws $1 $2: $(grep -m 1 -i error "$scratch/error" || grep . "$scratch/error" || true)"
	return 1
}

# must ARGUMENT... is a request whose failure ends the script.
must() { request "$@" || fail "$error"; }

# exists ERROR ARGUMENT... is a request that returns false for this error alone. Any other one ends
# the script, because it does not show that the object is missing.
exists() {
	request "${@:2}" && return
	[[ $error == *"$1"* ]] || fail "$error"
	return 1
}

# open_account sets the region and account, and overrides the settings that change the output.
open_account() {
	command -v aws >/dev/null || fail "the AWS command line is not installed"
	export AWS_PAGER='' AWS_CLI_AUTO_PROMPT=off AWS_CLI_ERROR_FORMAT=legacy
	AWS_REGION=${AWS_REGION:-${AWS_DEFAULT_REGION:-$(aws configure get region || true)}}
	[ -n "$AWS_REGION" ] || fail "no region is configured; set AWS_REGION"
	export AWS_REGION AWS_DEFAULT_REGION=$AWS_REGION # version 1 reads only the second
	must sts get-caller-identity --query Account
	account=$answer
	package_bucket=${PACKAGE_BUCKET:-underlay-packages-$account}
}

# bucket_exists BUCKET REMEDY ends the script if the bucket may belong to another account. Anybody
# can take a bucket's name, and open the bucket to us.
bucket_exists() {
	request s3api head-bucket --bucket "$1" --expected-bucket-owner "$account" && return
	case $error in
	*'(404)'*) return 1 ;;
	*'(403)'*) fail "the bucket $1 belongs to another account, or you may not read it" "$2" ;;
	*) fail "$error" ;;
	esac
}

package_bucket_exists() { bucket_exists "$package_bucket" "Set PACKAGE_BUCKET to another name."; }
