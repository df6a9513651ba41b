package deploy

import (
	"fmt"
	"strings"
)

// The states in which deploy/aws/up may find an account. Each row is a series of attempts.
// An attempt lists all its changes, so one that lists none may only read.

const (
	packages = "underlay-packages-" + accountID
	saved    = "underlay-backups-" + accountID

	makesRole    = "CreateServiceLinkedRole;"
	makesSecret  = "PutParameter;"
	makesBucket  = "PutBucket;"
	uploads      = "PutObject;"
	makesNetwork = "CreateStack prod-network;"
	makesCluster = "CreateStack prod;"
	makesCold    = "CreateStack prod-cold;"
	opensCold    = "UpdateStack prod-cold;"
	deletesStack = "DeleteStack prod;"
	afterSecret  = makesBucket + uploads + makesNetwork + makesCluster
	makesAll     = makesSecret + afterSecret

	no       = "no\n"
	declined = `.*\[y/N\] up: not confirmed`

	storeSecret = "aws ssm put-parameter --name /underlay/prod/secret --type SecureString " +
		"--value $(openssl rand -hex 32)\n"
	ownNetwork = "VpcId=vpc-1 SubnetIds=subnet-1,subnet-2,subnet-3 " +
		"Zones=us-east-1b,us-east-1c,us-east-1d"
)

func defaultKey(manager string) answers {
	return answers{"GetEbsDefaultKmsKeyId": "<r><kmsKeyId>arn:key</kmsKeyId></r>",
		"DescribeKey": `{"KeyMetadata": {"Arn": "arn:key", "KeyManager": "` + manager + `"}}`}
}

func blockedExcept(mode string, resources ...string) answers {
	body := "<r><vpcBlockPublicAccessExclusionSet>"
	for _, id := range resources {
		body += "<item><internetGatewayExclusionMode>" + mode + "</internetGatewayExclusionMode>" +
			"<state>create-complete</state><resourceArn>arn:kind/" + id + "</resourceArn></item>"
	}
	return answers{"DescribeVpcBlockPublicAccessOptions": blockMode("block-ingress"),
		"DescribeVpcBlockPublicAccessExclusions": body + "</vpcBlockPublicAccessExclusionSet></r>"}
}

func failedChecks() map[string][]attempt {
	return map[string][]attempt{
		"too few zones": {
			{answers: answers{"DescribeInstanceTypeOfferings": offerings("a", "b", "-atl-1a")},
				says: "FAILED +zones"},
			{args: "Zones=us-east-1a,us-east-1b,us-east-1c", says: "us-east-1a does not offer"}},
		"a small quota": {
			{answers: answers{"GetServiceQuota": `{"Quota": {"Value": 7.0}}`}, says: "FAILED.*needs 8"},
			{args: "Peers=4 InstanceType=m7i.xlarge", says: "FAILED.*needs 20"}},
		"the free plan": {{answers: answers{"GetAccountPlanState": `{"accountPlanType": "FREE"}`},
			says: "FAILED +plan"}},
		"no role": {{answers: answers{"GetRole": "!NoSuchEntity", "CreateServiceLinkedRole": denied},
			says: "missing +role.*AccessDenied"}},
		"a default key": {{answers: defaultKey("CUSTOMER"), says: "FAILED +key.*KeyArn=arn:key"}},
		"blocked public access": {
			{answers: blockedExcept(""), says: "FAILED +public"},
			{answers: blockedExcept("allow-egress", "vpc-1"), args: ownNetwork, says: "FAILED +public"},
			{answers: blockedExcept("allow-bidirectional", "vpc-12", "subnet-1"), args: ownNetwork,
				says: "FAILED +public"}},
	}
}

func passedChecks() map[string][]attempt {
	return map[string][]attempt{
		"the answer no": {
			{reply: no, answers: answers{"GetRole": "!NoSuchEntity"}, says: declined},
			{reply: "\n", says: declined},
			{args: "</dev/null", env: "AWS_REGION=", says: "in eu-west-1" + declined, answers: answers{
				"DescribeInstanceTypeOfferings": strings.ReplaceAll(offerings("a", "b", "c"), region,
					"eu-west-1")}}},
		"a usable key": {
			{reply: no, answers: defaultKey("AWS"), says: "ok +key" + declined},
			{reply: no, answers: defaultKey("CUSTOMER"), args: "KeyArn=arn:key",
				says: "unknown +key" + declined}},
		"an excluded network": {
			{reply: no, answers: blockedExcept("allow-bidirectional", "vpc-1"), args: ownNetwork,
				says: "ok +public" + declined},
			{reply: no, answers: blockedExcept("allow-bidirectional", "subnet-1", "subnet-2", "subnet-3"),
				args: ownNetwork, says: "ok +public" + declined}},
	}
}

func failedReads() map[string][]attempt {
	rows := make(map[string][]attempt)
	for _, call := range []string{"GetCallerIdentity", "DescribeStacks prod", "GetParameter",
		"DescribeStacks prod-network", "DescribeInstanceTypes", "DescribeVolumes", "DescribeSnapshots",
		"DescribeStacks prod-cold", "GetBucket", "DescribeInstanceTypeOfferings"} {
		rows["denied "+call] = []attempt{{answers: answers{call: denied}, says: "AccessDenied"}}
	}
	for _, failure := range []string{denied, hangs} {
		checks := usualAnswers()
		for action := range checks {
			checks[action] = failure
		}
		rows["all checks "+failure] = []attempt{{answers: checks, args: ownNetwork, reply: no,
			says: `(  unknown [^\n]*(AccessDenied|timeout)[^\n]*\n){6}` + declined}}
	}
	return rows
}

func wrongArguments() map[string][]attempt {
	return map[string][]attempt{"wrong arguments": {
		{args: "Peer=4", says: "sets no parameter"},
		{args: "'Renewal=a b'", says: "sets no parameter"},
		{args: "--disable-rollback", says: "sets no parameter"},
		{args: "Peers=2", says: "from 3 to 12"},
		{args: "VolumeSize=1T", says: "must be numbers"},
		{args: "Cold=yes", says: "standard or tiering"},
		{args: "Zones=a,a,b", says: "three different"},
		{args: "VpcId=vpc-1", says: "needs VpcId, SubnetIds and Zones"},
		{args: "PackageUrl=s3://a/b.deb", says: "PackageSha256"},
		{args: "AdminTokenParameter=none MetricsTokenParameter=/metrics", says: "reaches port 9095"},
		{args: "BackupTo=s3://missing/prod", says: "create it first"},
	}}
}

// unfinishedSteps stops at each step in turn: first before its effect, then right after it.
func unfinishedSteps() map[string][]attempt {
	attempts := []attempt{{changes: makesRole,
		answers: answers{"GetRole": "!NoSuchEntity", "CreateServiceLinkedRole": interrupted}}}
	repeated := ""
	for _, step := range []string{makesSecret, makesBucket, uploads, makesNetwork, makesCluster} {
		call := strings.TrimSuffix(step, ";")
		attempts = append(attempts,
			attempt{answers: answers{call: denied}, says: "AccessDenied", changes: repeated},
			attempt{answers: answers{call: interrupted}, changes: repeated + step})
		if step == uploads {
			repeated = uploads
		}
	}
	return map[string][]attempt{
		"each step fails": append(attempts, attempt{succeeds: true, says: "CREATE_IN_PROGRESS"}),
		"the build fails": {{env: "BROKEN_BUILD=1", says: "nothing was changed",
			answers: answers{"GetRole": "!NoSuchEntity"}},
			{succeeds: true, changes: makesAll}},
		"a secret appears meanwhile": {
			{before: storeSecret, answers: answers{"GetParameter": "!ParameterNotFound"},
				says: "ParameterAlreadyExists", changes: makesSecret},
			{succeeds: true, changes: afterSecret}},
	}
}

func stackStates() map[string][]attempt {
	existing := []attempt{{succeeds: true, changes: makesAll},
		{args: "Peers=6", says: "the stack has Peers=3"},
		{before: "aws ssm delete-parameter --name /underlay/prod/secret", succeeds: true}}
	for status := range strings.FieldsSeq("UPDATE_IN_PROGRESS UPDATE_COMPLETE UPDATE_FAILED " +
		"UPDATE_ROLLBACK_IN_PROGRESS UPDATE_ROLLBACK_COMPLETE UPDATE_ROLLBACK_FAILED " +
		"IMPORT_ROLLBACK_COMPLETE") {
		existing = append(existing, attempt{statuses: status, succeeds: true, says: status})
	}
	for _, status := range []string{"CREATE_FAILED", "ROLLBACK_FAILED", "DELETE_FAILED"} {
		existing = append(existing, attempt{statuses: status, says: status + ".*delete-stack"})
	}
	failed := attempt{answers: answers{"CreateStack prod": rollsBack}, changes: makesAll,
		before: "aws ssm put-parameter --name /underlay/prod/boot-failure --type String --value no-disk",
		says:   "no-disk.*was not created"}
	again := uploads + deletesStack + makesCluster
	return map[string][]attempt{
		"an existing stack": existing,
		"a rollback": {failed, {reply: no, says: "delete the empty stack prod " + declined},
			{before: createVolume("d", "b"), statuses: "ROLLBACK_IN_PROGRESS ROLLBACK_COMPLETE",
				succeeds: true, changes: again}},
		"an unfinished deletion": {failed,
			{answers: answers{"DeleteStack prod": interrupted}, changes: uploads + deletesStack},
			{succeeds: true, says: "DELETE_IN_PROGRESS", changes: uploads + makesCluster}},
		"a change set that was not executed": {failed,
			{statuses: "REVIEW_IN_PROGRESS CREATE_COMPLETE", says: "has changed", changes: uploads},
			{statuses: "REVIEW_IN_PROGRESS", succeeds: true, changes: again}},
		"a rollback of the network": {
			{answers: answers{"CreateStack prod-network": rollsBack}, says: "was not created",
				changes: makesSecret + makesBucket + uploads + makesNetwork},
			{succeeds: true, changes: uploads + "DeleteStack prod-network;" + makesNetwork + makesCluster}},
		"a stack with another purpose": {{statuses: "ROLLBACK_COMPLETE", says: "another template",
			before: `aws cloudformation create-stack --stack-name prod --template-body 'Resources: {}'`}},
	}
}

// createVolume returns a command that creates a slot's volume, and writes its ID to a file.
func createVolume(slot, zone string) string {
	return fmt.Sprintf("aws ec2 create-volume --size 20 --availability-zone %s --query VolumeId "+
		"--tag-specifications 'ResourceType=volume,Tags=[{Key=underlay:cluster,Value=prod},"+
		"{Key=underlay:slot,Value=%s}]' >~/%[2]s\n", region+zone, slot)
}

func earlierData() map[string][]attempt {
	const given = "Volumes=$(<~/a),$(<~/b),$(<~/c)"
	volumes := createVolume("a", "b") + createVolume("b", "c") + createVolume("c", "d")
	rows := map[string][]attempt{
		"retained volumes": {
			{before: volumes, args: given, says: "is missing, but prod has data: volumes"},
			{before: storeSecret, says: "has volumes of an earlier stack"},
			{args: "Volumes=$(<~/b),$(<~/a),new", says: "no volume of slot a"},
			{args: given + " Zones=us-east-1b,us-east-1c,us-east-1f", says: "no volume of slot c"},
			{args: given + ",vol-1", says: "raise Peers"},
			{args: "Volumes=new,new,new", reply: no, says: "starts empty" + declined},
			{args: "Volumes=$(<~/a),$(<~/b),new", reply: no, says: "some content:\nc vol-" + declined},
			{args: given, succeeds: true, changes: afterSecret},
			{args: given, succeeds: true}},
		"only disk snapshots": {
			{before: createVolume("a", "b") + "aws ec2 create-snapshot --volume-id $(<~/a) " +
				"--tag-specifications 'ResourceType=snapshot,Tags=[{Key=underlay:cluster,Value=prod}]'\n" +
				"aws ec2 delete-volume --volume-id $(<~/a)", says: "has data: disk snapshots"},
			{before: storeSecret, succeeds: true, says: "starts empty", changes: afterSecret}},
	}
	// The emulator cannot omit the statement about the key from a policy.
	for bucket, args := range map[string]string{saved: "", "prod-backups-1a2b": "",
		"mine": "BackupTo=s3://mine/prod BackupKeyArn=arn:aws:kms:us-east-1:1:key/1"} {
		rows["backups in "+bucket] = []attempt{
			{before: "aws s3 mb s3://" + bucket + "; aws s3 cp config s3://" + bucket + "/prod2/",
				args: args, reply: no, says: "create the secret" + declined},
			{before: "aws s3 cp config s3://" + bucket + "/prod/", args: args, says: "has data: backups"},
			{before: storeSecret, args: args, succeeds: true, changes: afterSecret}}
	}
	return rows
}

func ownResources() map[string][]attempt {
	const arm = "/aws/service/canonical/ubuntu/server/24.04/stable/current/arm64/hvm/ebs-gp3/ami-id"
	network := func(name string) string { // after `deploy`, the emulator would have no outputs
		return "aws cloudformation create-stack --template-body file://deploy/aws/network.yaml " +
			"--stack-name " + name + "\n"
	}
	everywhere := answers{"DescribeInstanceTypeOfferings": offerings("a", "b", "c", "d")}
	return map[string][]attempt{
		"steps made by hand": {
			{before: storeSecret + network("prod-network") + "aws s3 mb s3://" + packages,
				says: "us-east-1a does not offer"},
			{args: "Zones=us-east-1b,us-east-1c,us-east-1d", says: "prod-network has the zones"},
			{answers: everywhere, succeeds: true, changes: uploads + makesCluster}},
		"an own network and package": {{answers: everywhere, succeeds: true,
			before: network("mine") + "aws cloudformation describe-stacks --stack-name mine " +
				`--query 'Stacks[0].Outputs[].[OutputKey,OutputValue]' | tr '\t' = >network`,
			args: "$(<~/network) AdminTokenParameter=/token AlarmEmail= " +
				"'PackageUrl=https://example.org/a.deb?b=c&d' PackageSha256=" + sha256Of(""),
			says: "--name /token", changes: makesSecret + makesCluster}},
		"no admin token": {
			{args: "AdminTokenParameter=none", succeeds: true, changes: makesAll,
				says: `locks out plain clients and the backup timer.*\[y/N\].*unset UNDERLAY_TOKEN\n`},
			{succeeds: true, says: "nothing was changed.*locks out.*unset UNDERLAY_TOKEN"}},
		"Graviton": {
			{args: "InstanceType=t4g.medium", succeeds: true, changes: makesAll,
				says: "about 190 dollars.*plus the 3 machines.*_arm64.deb"},
			{args: "ImageParameter=" + arm, succeeds: true}},
		"buckets of another account": {
			{before: "aws s3 mb s3://" + packages, foreign: packages, says: "another account"},
			{before: "aws s3 mb s3://" + saved, foreign: saved, args: "BackupTo=s3://" + saved + "/prod",
				says: "another account"},
			{foreign: saved, args: "ExportTo=s3://" + saved, says: "another account"},
			{foreign: saved, args: "AdoptFrom=s3://" + saved, says: "another account"},
			// The owner changes after the check.
			{foreign: packages, answers: answers{"HeadBucket": "<r/>"}, says: "put-object.*AccessDenied",
				changes: makesSecret},
			{foreign: packages, env: "PACKAGE_BUCKET=mine", succeeds: true, changes: afterSecret}},
	}
}

func coldBuckets() map[string][]attempt {
	const setting = `storage:\s+cold: s3://[^/\s]+/underlay\n`
	return map[string][]attempt{
		"a cold bucket with the cluster": {
			{args: "Cold=tiering", reply: no, says: "create the stack prod-cold.*23 dollars" + declined},
			{args: "Cold=tiering", succeeds: true, says: setting, changes: makesAll + makesCold},
			{args: "Cold=tiering", succeeds: true, says: "nothing was changed.*" + setting},
			{succeeds: true, says: "nothing was changed.*" + setting},
			{args: "Cold=standard", says: "has Class=tiering"}},
		"a cold bucket later": {
			{succeeds: true, changes: makesAll},
			{args: "Cold=standard", reply: no, says: "create the stack prod-cold" + declined},
			{args: "Cold=standard Peers=6", says: "the stack has Peers=3"},
			{args: "Cold=standard", answers: answers{"ListStackResources prod": denied},
				says: "AccessDenied"},
			{args: "Cold=standard", answers: answers{"CreateStack prod-cold": rollsBack},
				says: "was not created", changes: makesCold},
			{args: "Cold=standard", succeeds: true, says: setting,
				changes: "DeleteStack prod-cold;" + makesCold}},
	}
}
