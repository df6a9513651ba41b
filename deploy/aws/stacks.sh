#!/usr/bin/env bash
# The part of up that reads and creates stacks. It never updates one.
# shellcheck disable=SC2154 # up and common.sh set the variables

# read_stack STACK stores the ID, status, description, parameters and outputs of a stack.
read_stack() {
	exists "Stack with id $1 does not exist" cloudformation describe-stacks --stack-name "$1" \
		--query "Stacks[0].[[['Id', StackId], ['Status', StackStatus], ['Description', Description]],
			Outputs[].[OutputKey, OutputValue], Parameters[].[ParameterKey, ParameterValue]][]" ||
		answer=$'Status\tNONE'
	echo "$answer" >"$scratch/stack-$1"
}

# field STACK KEY prints a stored value. An output hides a parameter of the same name.
field() { awk -F '\t' -v key="$2" '$1 == key { print $2; exit }' "$scratch/stack-$1"; }

# await_stack STACK reads a stack until it is neither being created nor removed. The waiters of the
# command line give up after an hour, and twelve slots may take longer.
await_stack() {
	local status shown=""
	while :; do
		read_stack "$1"
		status=$(field "$1" Status)
		[[ $status =~ ^(CREATE|ROLLBACK|DELETE)_IN_PROGRESS$ ]] || return 0
		[ "$status" = "$shown" ] || echo "Waiting for the stack $1: $status (Ctrl-C ends only the wait)"
		shown=$status
		sleep 10
	done
}

# stack_exists STACK DESCRIPTION returns false if a stack is missing or has no resources. It ends the
# script if the stack has another purpose, or needs its operator.
stack_exists() {
	local status
	await_stack "$1"
	status=$(field "$1" Status)
	[[ $status != NONE && $status != REVIEW_IN_PROGRESS ]] || return 1
	[[ $(field "$1" Description) == "$2"* ]] ||
		fail "the stack $1 has another template; choose another name"
	case $status in
	ROLLBACK_COMPLETE)
		print_failures "$1"
		return 1
		;;
	CREATE_FAILED | ROLLBACK_FAILED | DELETE_FAILED)
		print_failures "$1"
		fail "the stack $1 is $status, and may have resources in use. If not, delete it, and repeat:" \
			"    aws cloudformation delete-stack --region $AWS_REGION --stack-name $1"
		;;
	esac
}

# print_failures STACK prints the failed events of a stack, and the reasons of its machines.
print_failures() {
	echo "The stack $1 has failed:"
	request cloudformation describe-stack-events --stack-name "$1" --query \
		"StackEvents[?ends_with(ResourceStatus, 'FAILED')].[LogicalResourceId, ResourceStatusReason]" ||
		answer=$error
	echo "$answer"
	if request ssm get-parameter-history --name "/underlay/$1/boot-failure" \
		--query 'Parameters[].[LastModifiedDate, Value]'; then
		tail -n 6 <<<"$answer"
	elif [[ $error != *ParameterNotFound* ]]; then
		echo "$error"
	fi
}

# plan_stack STACK prints the steps of create_stack.
plan_stack() {
	[ "$(field "$1" Status)" = NONE ] || echo "  delete the empty stack $1 ($(field "$1" Status))"
	echo "  create the stack $1"
}

# delete_empty_stack STACK deletes the stack for which stack_exists has returned false, unless
# somebody has changed it since.
delete_empty_stack() {
	local planned
	planned=$(field "$1" Status)
	[ "$planned" != NONE ] || return 0
	read_stack "$1"
	[ "$(field "$1" Status)" = "$planned" ] || fail "the stack $1 has changed; repeat this command"
	must cloudformation delete-stack --stack-name "$(field "$1" Id)"
	await_stack "$1"
}

# create_stack STACK TEMPLATE KEY=VALUE... creates a stack, and waits for the result.
create_stack() {
	local pair list=()
	for pair in "${@:3}"; do
		list+=("ParameterKey=${pair%%=*},ParameterValue=\"${pair#*=}\"")
	done
	delete_empty_stack "$1"
	must cloudformation create-stack --stack-name "$1" --template-body "file://deploy/aws/$2" \
		--capabilities CAPABILITY_IAM --parameters "${list[@]}"
	await_stack "$1"
	[ "$(field "$1" Status)" != CREATE_COMPLETE ] || return 0
	print_failures "$1"
	fail "the stack $1 was not created; fix the cause, and repeat this command"
}
