#!/usr/bin/env bash
# The part of up that creates the bucket for cold packs, and opens it to the peers' role. The stack
# of the bucket outlives that of the cluster, and each new stack of the cluster has a new role.
# shellcheck disable=SC2154,SC2034 # it shares variables with up and common.sh

# find_cold sets has_cold if the bucket's stack exists, and needs_cold if it is to be created.
find_cold() {
	if ! stack_exists "$name-cold" "A bucket for the cold packs"; then
		[ -z "$cold" ] || needs_cold=true
		return
	fi
	has_cold=true
	[ "${cold:-$(field "$name-cold" Class)}" = "$(field "$name-cold" Class)" ] ||
		fail "the stack $name-cold has Class=$(field "$name-cold" Class); leave out Cold, or update it"
}

# read_role sets role to the ARN of the peers' role.
read_role() {
	must cloudformation list-stack-resources --stack-name "$name" \
		--query "StackResourceSummaries[?LogicalResourceId == 'PeerRole'].PhysicalResourceId"
	answer=$(grep . <<<"$answer") || fail "the stack $name has no resource PeerRole"
	role=$(field "$name" Id | cut -d : -f 1-2):iam::$account:role/$answer
}

# is_cold_ready returns false if the existing cluster lacks its bucket, or the access to it.
is_cold_ready() {
	if $needs_cold; then return 1; fi
	$has_cold || return 0
	read_role
	[ "$(field "$name-cold" PeerRoleArn)" = "$role" ]
}

# plan_cold prints the steps of provide_cold.
plan_cold() {
	if $needs_cold; then
		plan_stack "$name-cold"
		echo "    Its bucket costs about 23 dollars a month for each copy of a terabyte."
	elif $has_cold; then
		echo "  open the bucket of the stack $name-cold to the peers of $name"
	fi
}

# provide_cold creates or updates the bucket's stack, after that of the cluster.
provide_cold() {
	if $needs_cold; then
		read_role
		create_stack "$name-cold" cold.yaml "PeerRoleArn=$role" "Class=$cold"
		has_cold=true
	elif ! is_cold_ready; then
		must cloudformation update-stack --stack-name "$name-cold" --use-previous-template \
			--parameters "ParameterKey=PeerRoleArn,ParameterValue=$role" \
			ParameterKey=Class,UsePreviousValue=true
		request cloudformation wait stack-update-complete --stack-name "$name-cold" && return
		print_failures "$name-cold"
		fail "the peers cannot use the bucket of $name-cold; fix the cause, and repeat this command"
	fi
}

print_cold() {
	$has_cold || return 0
	cat <<-END

		The peers use the bucket for cold packs once your settings have these lines. docs/operate/cold.md
		has the steps.

		    storage:
		      cold: $(field "$name-cold" Place)
	END
}
