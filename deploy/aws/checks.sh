#!/usr/bin/env bash
# The part of up that checks whether the account can run the cluster. It only reads.
# shellcheck disable=SC2154,SC2034 # it shares variables with up and common.sh

# result RESULT LINE... prints the result of the current check.
result() {
	printf '  %-8s %s: %s\n' "$1" "$check" "$2"
	[ $# -lt 3 ] || printf '           %s\n' "${@:3}"
	[ "$1" != FAILED ] || passed=false
}

# probe ARGUMENT... is a request with short timeouts, so that the checks end within a minute even if
# their services hang.
probe() { AWS_MAX_ATTEMPTS=1 request "$@" --cli-connect-timeout 3 --cli-read-timeout 5; }

# inspect ARGUMENT... is a probe whose failure leaves the current check unknown.
inspect() {
	probe "$@" && return
	result unknown "$error"
	return 1
}

# check_zones also chooses the zones, unless they are known. Fn::GetAZs cannot do that: it omits
# zones without a default subnet.
check_zones() {
	local offered zone
	inspect ec2 describe-instance-type-offerings --location-type availability-zone \
		--filters "Name=instance-type,Values=$instance_type" \
		--query 'InstanceTypeOfferings[].[Location]' || return 0
	# Local Zones have longer names.
	offered=$(sed -n "/^${AWS_REGION}[a-z]\$/p" <<<"$answer" | sort | paste -s -d , -)
	zones=${zones:-$(cut -d , -f 1-3 <<<"$offered")}
	if [[ $zones != *,*,* ]]; then
		result FAILED "fewer than three offer $instance_type; choose another InstanceType or region"
		return
	fi
	for zone in ${zones//,/ }; do
		[[ ,$offered, != *,$zone,* ]] || continue
		result FAILED "$zone does not offer $instance_type" \
			"Choose another InstanceType, or a network in three of these zones: $offered"
		return
	done
	result ok "$zones offer $instance_type"
}

# check_quota counts one spare machine, because a failed one may outlast the start of its successor.
check_quota() {
	local needed=$((vcpus * (peers + 1)))
	if ! [[ $instance_type =~ ^([acdhimrtz]|im|is)[0-9] ]]; then
		result unknown "the family of $instance_type has its own quota, which must allow $needed vCPUs"
		return
	fi
	inspect service-quotas get-service-quota --service-code ec2 --quota-code L-1216C47A \
		--query Quota.Value || return 0
	if ! [[ $answer =~ ^[0-9.]+$ ]]; then
		result unknown "AWS reports no value"
	elif [ "${answer%.*}" -lt "$needed" ]; then
		result FAILED "${answer%.*} vCPUs, but the cluster needs $needed" \
			"In Service Quotas, request more \"Running On-Demand Standard instances\"."
	else
		result ok "${answer%.*} vCPUs, of which your other machines must leave $needed"
	fi
}

check_plan() {
	inspect freetier get-account-plan-state --query accountPlanType || return 0
	if [[ $answer == FREE && $free_tier != True ]]; then
		result FAILED "the free plan cannot start a $instance_type; upgrade to the paid plan"
	else
		result ok "$answer"
	fi
}

check_role() {
	if probe iam get-role --role-name AWSServiceRoleForAutoScaling; then
		result ok "Auto Scaling has its service-linked role"
	elif [[ $error == *'(NoSuchEntity)'* ]]; then
		result missing "the service-linked role of Auto Scaling will be created"
		needs_role=true
	else
		result unknown "$error"
	fi
}

# check_key checks the default key of EBS, which encrypts the machines' own disks in any case.
check_key() {
	local manager=AWS arn
	inspect ec2 get-ebs-default-kms-key-id --query KmsKeyId || return 0
	if [[ $answer != *alias/aws/ebs ]]; then
		inspect kms describe-key --key-id "$answer" --query 'KeyMetadata.[KeyManager, Arn]' || return 0
		read -r manager arn <<<"$answer"
	fi
	if [ "$manager" = AWS ]; then
		result ok "AWS manages the default KMS key of disks"
	elif [ -n "$(given KeyArn)" ]; then
		result unknown "no machine starts unless AWSServiceRoleForAutoScaling may use $arn"
	else
		result FAILED "disks use your own KMS key by default" \
			"Let the role AWSServiceRoleForAutoScaling use it in the key's policy, and add KeyArn=$arn" \
			"If that role is missing, first run: aws ${create_role[*]}"
	fi
}

check_public_access() {
	inspect ec2 describe-vpc-block-public-access-options \
		--query VpcBlockPublicAccessOptions.InternetGatewayBlockMode || return 0
	if [ "$answer" = off ]; then
		result ok "it is not blocked for VPCs"
		return
	fi
	if [ -n "$vpc" ]; then
		inspect ec2 describe-vpc-block-public-access-exclusions --max-results 1000 --query \
			"VpcBlockPublicAccessExclusions[?InternetGatewayExclusionMode == 'allow-bidirectional' &&
				(State == 'create-complete' || State == 'update-complete')].[ResourceArn]" || return 0
		if grep -q "/$vpc\$" <<<"$answer" ||
			[ "$(grep -cE "/(${subnets//,/|})\$" <<<"$answer")" -ge 3 ]; then
			result ok "the network is excluded from VPC Block Public Access"
			return
		fi
	fi
	result FAILED "VPC Block Public Access is on" \
		"Turn it off, or give VpcId, SubnetIds and Zones of a network with a bidirectional exclusion."
}

# check_account makes all checks, and ends the script if one has failed.
check_account() {
	local check passed=true
	echo "Checking the account $account in $AWS_REGION:"
	for check in zones quota plan role key 'public access'; do
		"check_${check// /_}"
	done
	$passed || fail "the account cannot run this cluster yet; nothing was changed"
	[ -n "$zones" ] || fail "cannot choose the zones; add Zones=ZONE,ZONE,ZONE"
}
