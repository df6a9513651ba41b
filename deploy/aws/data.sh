#!/usr/bin/env bash
# The part of up that looks for the data of an earlier cluster with this name. It only reads.
# shellcheck disable=SC2154,SC2034 # it shares variables with up and common.sh

# check_buckets checks the owners of all buckets that the cluster would use.
check_buckets() {
	local key bucket
	[ -n "$(given PackageUrl)" ] || package_bucket_exists || true # upload creates it
	for key in BackupTo ExportTo AdoptFrom; do
		bucket=$(given $key | cut -d / -f 3)
		[ -z "$bucket" ] ||
			bucket_exists "$bucket" "If you trust its owner, set $key in an update of the new stack." ||
			fail "the bucket $bucket of $key does not exist; create it first"
	done
}

# find_disks sets volumes, with a line of slot, ID and zone for each, and snapshots.
find_disks() {
	local tagged=Name=tag:underlay:cluster,Values=$name
	must ec2 describe-volumes --filters "$tagged" Name=status,Values=creating,available,in-use \
		--query "Volumes[].[Tags[?Key == 'underlay:slot'] | [0].Value, VolumeId, AvailabilityZone]"
	volumes=$(sort <<<"$answer" | tr '\t' ' ')
	must ec2 describe-snapshots --owner-ids self --filters "$tagged" --query 'Snapshots[].SnapshotId'
	snapshots=$answer
}

# find_backups sets backups to a place that has some: BackupTo, the bucket that the manual suggests,
# or that of an earlier stack.
find_backups() {
	local place places
	must s3api list-buckets --query 'Buckets[].[Name]'
	places=$(grep -iE "^(underlay|$name)-backups-" <<<"$answer" | sed "s|\$|/$name|" || true)
	backups=""
	for place in $(given BackupTo) $places; do
		place=${place#s3://}
		must s3api list-objects-v2 --bucket "${place%%/*}" --expected-bucket-owner "$account" \
			--prefix "${place#*/}/" --max-keys 1 --no-paginate --query KeyCount
		[ "$answer" = 0 ] || backups=s3://$place
	done
}

# check_secret allows a new secret only if no data depends on an earlier one.
check_secret() {
	local found
	if exists '(ParameterNotFound)' ssm get-parameter --name "$secret" --query Parameter.Name; then
		return
	fi
	find_backups
	found="${volumes:+, volumes}${snapshots:+, disk snapshots}${backups:+, backups in $backups}"
	[ -z "$found" ] || fail "the secret $secret is missing, but $name has data:${found#,}" \
		"Choose another name, or store your saved copy of the secret, and repeat this command:" \
		"    aws ssm put-parameter --region $AWS_REGION --name $secret \\" \
		"      --type SecureString --value file://secret.txt" \
		"A new secret, from \"openssl rand -hex 32\", opens none of the existing backups."
	needs_secret=true
}

# check_volumes refuses to overlook the volumes of an earlier cluster, or to give one to a slot that
# cannot use it. A failed creation leaves only volumes after slot c, which do not stop a repetition.
check_volumes() {
	local volume zone slots=abcdefghijkl n=0
	if [ -z "$(given Volumes)" ] && grep -q '^[abc] ' <<<"$volumes"; then
		fail "$name has volumes of an earlier stack:" "$volumes" \
			"Add Volumes=ID,ID,... in the order of the slots, or Volumes=new,new,new to start empty."
	fi
	for volume in $(given Volumes | tr , ' '); do
		zone=$(cut -d , -f $((n % 3 + 1)) <<<"$zones")
		if [ "$volume" != new ]; then
			[ $n -lt "$peers" ] || fail "$peers peers have no slot for $volume; raise Peers"
			grep -qxF "${slots:n:1} $volume $zone" <<<"$volumes" ||
				fail "$volume is no volume of slot ${slots:n:1} in $zone; correct Volumes or Zones" \
					"The tags underlay:cluster and underlay:slot name these volumes:" "${volumes:-none}"
		fi
		n=$((n + 1))
	done
}

# print_unused_disks warns about the earlier disks that the new stack will not use.
print_unused_disks() {
	local unused
	if [[ $(given Volumes) == *vol-* ]]; then
		unused=$(grep -vwE "$(given Volumes | tr , '|')" <<<"$volumes") || return 0
		printf '%s\n' "Volumes omits these, which may have the only copies of some content:" "$unused"
	elif [ -n "$volumes$snapshots" ]; then
		echo "The cluster starts empty. Its earlier volumes or disk snapshots stay, and cost money."
	fi
}
