package deploy

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/proxy"
)

// TestOpenPorts checks that only the ports of the gateway's balancer and of the IPFS swarm are open
// to the world.
func TestOpenPorts(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	open := make(map[string]bool)
	check := func(name string, rule any) {
		if at(rule, "CidrIp") == nil && at(rule, "CidrIpv6") == nil {
			if at(rule, "SourceSecurityGroupId") == nil {
				t.Errorf("%s: got a rule without addresses and without a group: %v", name, rule)
			}
			return
		}
		if !equal(at(rule, "FromPort"), at(rule, "ToPort")) || at(rule, "CidrIp") != "0.0.0.0/0" {
			t.Errorf("%s: got a rule %v, want a single port from 0.0.0.0/0", name, rule)
		}
		open[fmt.Sprint(name, " ", at(rule, "IpProtocol"), " ", at(rule, "FromPort"))] = true
	}
	for name, group := range tmpl.of("AWS::EC2::SecurityGroup") {
		if group.Properties["SecurityGroupEgress"] == nil {
			t.Errorf("%s: SecurityGroupEgress is missing, so all outgoing traffic is allowed", name)
		}
		for _, rule := range list(group.Properties["SecurityGroupIngress"]) {
			check(name, rule)
		}
	}
	for name, rule := range tmpl.of("AWS::EC2::SecurityGroupIngress") {
		check(name, rule.Properties)
	}
	want := []string{"GatewayGroup tcp 80", "GatewayGroup tcp 443", "PeersGroup tcp 4001",
		"PeersGroup udp 4001"}
	for _, port := range want {
		if !open[port] {
			t.Errorf("%s is closed, want it open to the world", port)
		}
		delete(open, port)
	}
	if len(open) > 0 {
		t.Errorf("got more ports open to the world: %v", open)
	}
}

// TestBalancerTimeouts checks that balancers drain a machine for a minute. They must wait longer
// for a response than a peer does, and close idle connections before it.
func TestBalancerTimeouts(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	for _, name := range []string{"GatewayTargets", "ClusterTargets", "S3Targets"} {
		got := tmpl.Resources[name].Properties["TargetGroupAttributes"]
		if want := []any{map[string]any{"Key": "deregistration_delay.timeout_seconds",
			"Value": 60}}; !equal(got, want) {
			t.Errorf("%s: got attributes %v, want %v", name, got, want)
		}
	}
	conf := config.Default(os.LookupEnv)
	for name, c := range map[string]struct{ silence, idle time.Duration }{
		"GatewayBalancer": {conf.Gateway.RetrievalTimeout, 75 * time.Second},
		"ClusterBalancer": {conf.Cluster.AckTimeout, proxy.IdleTimeout},
	} {
		first := at(tmpl.Resources[name].Properties["LoadBalancerAttributes"], 0)
		got, err := time.ParseDuration(fmt.Sprint(at(first, "Value"), "s"))
		if err != nil || at(first, "Key") != "idle_timeout.timeout_seconds" || got <= c.silence ||
			got >= c.idle {
			t.Errorf("%s: got %v, want an idle timeout between %s and %s", name, first, c.silence, c.idle)
		}
	}
}

// TestVolumes checks that volumes are encrypted, of the type gp3, tagged, and in their slot's zone.
func TestVolumes(t *testing.T) {
	volumes := readTemplate(t, "cluster.yaml").of("AWS::EC2::Volume")
	if len(volumes) != len(slots()) {
		t.Fatalf("got %d volumes, want %d", len(volumes), len(slots()))
	}
	for i, slot := range slots() {
		name := "Volume" + strings.ToUpper(slot)
		v := volumes[name]
		for key, want := range map[string]any{
			"Encrypted": true, "VolumeType": "gp3", "Size": ref("VolumeSize"),
			"AvailabilityZone": map[string]any{"Fn::Select": []any{i % 3, ref("Zones")}},
		} {
			if got := v.Properties[key]; !equal(got, want) {
				t.Errorf("%s: got %s %v, want %v", name, key, got, want)
			}
		}
		tags := tagsOf(v)
		if tags["underlay:slot"] != slot ||
			tags["underlay:cluster"] != fmt.Sprint(ref("AWS::StackName")) {
			t.Errorf("%s: got wrong tags %v", name, tags)
		}
	}
}

// TestRetainedResources checks that volumes and backups stay when their stack is deleted, except
// after a failed creation. An added volume or the bucket may have data by then, so they stay.
func TestRetainedResources(t *testing.T) {
	for name, r := range readTemplate(t, "cluster.yaml").Resources {
		deletion, replacement := "", ""
		if r.Type == "AWS::EC2::Volume" || r.Type == "AWS::S3::Bucket" {
			deletion, replacement = "RetainExceptOnCreate", "Retain"
		}
		if r.Type == "AWS::EC2::Volume" && name > "VolumeC" || name == "Backups" {
			deletion = "Retain"
		}
		if r.DeletionPolicy != deletion || r.UpdateReplacePolicy != replacement {
			t.Errorf("%s: got DeletionPolicy %q and UpdateReplacePolicy %q, want %q and %q", name,
				r.DeletionPolicy, r.UpdateReplacePolicy, deletion, replacement)
		}
	}
}

// TestSlotsChangeOneByOne checks that a slot has one machine in the zone of its volume, that
// updates wait until the slot before is ready, and that a balancer's health check ends no machine.
func TestSlotsChangeOneByOne(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	if found := tmpl.of("AWS::AutoScaling::AutoScalingGroup"); len(found) != len(slots()) {
		t.Fatalf("got %d slots, want %d", len(found), len(slots()))
	}
	var previous any = "Links" // which the machines read
	for i, slot := range slots() {
		slot = strings.ToUpper(slot)
		r := tmpl.Resources["Slot"+slot]
		for key, want := range map[string]any{
			"MinSize": 1, "MaxSize": 1, "HealthCheckType": "EC2",
			"VPCZoneIdentifier": []any{map[string]any{"Fn::Select": []any{i % 3, ref("SubnetIds")}}},
			"TargetGroupARNs":   []any{ref("GatewayTargets"), ref("ClusterTargets"), ref("S3Targets")},
		} {
			if got := r.Properties[key]; !equal(got, want) {
				t.Errorf("slot %s: got %s %v, want %v", slot, key, got, want)
			}
		}
		if !equal(r.DependsOn, previous) {
			t.Errorf("slot %s: got DependsOn %v, want %v", slot, r.DependsOn, previous)
		}
		previous = "Slot" + slot
		if later := i >= 3; later != (r.Condition != "") || later != (r.CreationPolicy != nil) {
			t.Errorf("slot %s: got Condition %q and CreationPolicy %v, want both or neither: both %t", slot,
				r.Condition, r.CreationPolicy, later)
		}
		update := at(r.UpdatePolicy, "AutoScalingRollingUpdate")
		if !equal(at(update, "WaitOnResourceSignals"), true) ||
			at(update, "MinInstancesInService") != nil || at(update, "PauseTime") == nil {
			t.Errorf("slot %s: got the update policy %v, want it to wait for signals", slot, update)
		}
		// A terminating machine drains first, which takes at most as long as its service may stop.
		hook := at(r.Properties, "LifecycleHookSpecificationList", 0)
		wait, _ := at(hook, "HeartbeatTimeout").(int)
		if at(hook, "LifecycleTransition") != "autoscaling:EC2_INSTANCE_TERMINATING" ||
			at(hook, "DefaultResult") != "CONTINUE" ||
			at(hook, "LifecycleHookName") != aws.DrainHook || float64(wait) < stopLimit(t) {
			t.Errorf("slot %s: got the lifecycle hook %v, want %s with at least %v s", slot, hook,
				aws.DrainHook, stopLimit(t))
		}
		tags := tagsOf(r)
		if tags["underlay:slot"] != strings.ToLower(slot) || !strings.Contains(tags["underlay:volume"],
			"Volume"+slot) {
			t.Errorf("slot %s: got wrong tags %v", slot, tags)
		}
		for _, tag := range list(r.Properties["Tags"]) {
			if at(tag, "PropagateAtLaunch") != true {
				t.Errorf("slot %s: got the tag %v, want PropagateAtLaunch", slot, tag)
			}
		}
	}
	formed := tmpl.Resources["Formed"]
	if formed.DependsOn != "SlotC" || !equal(at(formed.CreationPolicy, "ResourceSignal", "Count"), 3) {
		t.Errorf("Formed: got the creation policy %v after %v, want 3 signals after SlotC",
			formed.CreationPolicy, formed.DependsOn)
	}
}

// TestMachine checks that metadata needs a token, that the machine's own disk is encrypted, and
// that its image is the newest one.
func TestMachine(t *testing.T) {
	data := at(readTemplate(t, "cluster.yaml").Resources["Machine"].Properties, "LaunchTemplateData")
	for key, want := range map[string]any{"HttpTokens": "required", "HttpPutResponseHopLimit": 1,
		"InstanceMetadataTags": "enabled"} {
		if got := at(data, "MetadataOptions", key); !equal(got, want) {
			t.Errorf("got %s %v, want %v", key, got, want)
		}
	}
	disks := list(at(data, "BlockDeviceMappings"))
	if len(disks) != 1 || at(disks[0], "Ebs", "Encrypted") != true {
		t.Errorf("got disks %v, want one, encrypted", disks)
	}
	if image := at(data, "ImageId", "Fn::Sub"); image != "resolve:ssm:${ImageParameter}" {
		t.Errorf("got image %v, want that of ImageParameter", image)
	}
	if at(data, "KeyName") != nil {
		t.Error("got a KeyName, want no access by SSH")
	}
	if at(data, "InstanceMarketOptions") != nil {
		t.Error("got InstanceMarketOptions, want no spot instances for voters")
	}
}

// TestLeastPrivilege checks that the role of a peer allows exactly these actions. Only actions that
// AWS cannot restrict are allowed for all resources.
func TestLeastPrivilege(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	want := map[string]bool{ // true: for all resources
		"ec2:DescribeInstances": true, "ec2:DescribeVolumes": true, "ec2:AttachVolume": false,
		"ssm:GetParameter": false,
		"ssm:PutParameter": false, "cloudformation:SignalResource": false,
		"cloudformation:DescribeStackResources": false, "cloudformation:DescribeStacks": false,
		"autoscaling:CompleteLifecycleAction": false, "s3:PutObject": false, "s3:GetObject": false,
		"s3:DeleteObject": false, "s3:AbortMultipartUpload": false, "s3:ListBucket": false,
		"kms:GenerateDataKey":           false,
		"secretsmanager:GetSecretValue": false, "kms:Decrypt": false, "kms:DescribeKey": false,
		"kms:GenerateDataKeyWithoutPlaintext": false,
		"kms:ReEncryptFrom":                   false, "kms:ReEncryptTo": false, "kms:CreateGrant": false,
		"ssm:UpdateInstanceInformation": true, "ssmmessages:CreateControlChannel": true,
		"ssmmessages:CreateDataChannel":  true,
		"ssmmessages:OpenControlChannel": true, "ssmmessages:OpenDataChannel": true,
	}
	if got := tmpl.Resources["PeerRole"].Properties["ManagedPolicyArns"]; got != nil {
		t.Errorf("got managed policies %v, want none", got)
	}
	policies := []any{tmpl.Resources["PeerRole"].Properties["Policies"]}
	for _, policy := range tmpl.of("AWS::IAM::Policy") {
		policies = append(policies, policy.Properties["PolicyDocument"])
	}
	allowed := make(map[string]bool)
	for _, statement := range statements(policies) {
		if optional := at(statement, "Fn::If", 1); optional != nil {
			statement = optional
		}
		for _, action := range anyList(at(statement, "Action")) {
			everywhere, known := want[fmt.Sprint(action)]
			if !known {
				t.Errorf("the role allows %v, want it denied", action)
			}
			if all := slices.ContainsFunc(anyList(at(statement, "Resource")),
				func(r any) bool { return r == "*" }); all != everywhere {
				t.Errorf("%v: got it for all resources: %t, want %t", action, all, everywhere)
			}
			allowed[fmt.Sprint(action)] = true
			if action == "ec2:AttachVolume" && at(statement, "Condition", "StringEquals",
				"aws:ResourceTag/underlay:cluster") == nil {
				t.Error("ec2:AttachVolume: got no condition on the cluster's tag")
			}
			if action == "ssm:PutParameter" &&
				!strings.HasSuffix(fmt.Sprint(at(statement, "Resource", "Fn::Sub")), "/boot-failure") &&
				at(statement, "Condition", "StringEqualsIfExists", "ssm:Overwrite") != "false" {
				t.Error("ssm:PutParameter: got no condition against overwriting")
			}
		}
		if at(statement, "Effect") != "Allow" {
			t.Errorf("got the statement %v, want only Allow", statement)
		}
	}
	maps.DeleteFunc(want, func(action string, _ bool) bool { return allowed[action] })
	if len(want) > 0 {
		t.Errorf("the role denies %v, want them allowed", want)
	}
}

// TestPeerMayTellItsStack checks that the permissions cover the stack with any ID, and that a peer
// may overwrite only the reason for its failure.
func TestPeerMayTellItsStack(t *testing.T) {
	e := evaluate(t, readTemplate(t, "cluster.yaml"), map[string]string{"AWS::StackName": "prod"})
	const stack = "arn:<AWS::Partition>:cloudformation:<AWS::Region>:<AWS::AccountId>:stack/"
	for _, action := range []string{"SignalResource", "DescribeStackResources", "DescribeStacks"} {
		action = "cloudformation:" + action
		if !e.allows(action, stack+"prod/any-id") || e.allows(action, stack+"other/any-id") {
			t.Errorf("%s: want it allowed for the peer's own stack only", action)
		}
	}
	const ssm = "arn:<AWS::Partition>:ssm:<AWS::Region>:<AWS::AccountId>:parameter/underlay/prod/"
	for name, want := range map[string]bool{"boot-failure": true, "genesis-1": false,
		"secret": false} {
		if e.allows("ssm:PutParameter", ssm+name) != want {
			t.Errorf("%s: want it overwritable: %t", name, want)
		}
	}
}

// An update changes the policy first. The machines of the later slots still need the earlier
// package, if they are replaced meanwhile.
func TestPeerMayReadEarlierPackages(t *testing.T) {
	e := evaluate(t, readTemplate(t, "cluster.yaml"), map[string]string{"PackageUrl": "s3://b/new"})
	got := at(statements(e.resources()["PackagePolicy"]), 0, "Resource")
	const want = "[arn:<AWS::Partition>:s3:::b/new arn:<AWS::Partition>:s3:::b/*.deb]"
	if !equal(got, want) {
		t.Errorf("got the resources %v, want %s", got, want)
	}
}

// statements returns all statements in policies.
func statements(v any) (found []any) {
	switch inner := v.(type) {
	case map[string]any:
		if s := list(inner["Statement"]); s != nil {
			return s
		}
		for _, value := range inner {
			found = append(found, statements(value)...)
		}
	case []any:
		for _, value := range inner {
			found = append(found, statements(value)...)
		}
	}
	return found
}

// anyList returns v as a list. A single value becomes a list of one.
func anyList(v any) []any {
	if l, ok := v.([]any); ok {
		return l
	}
	return []any{v}
}

// TestCopies checks that backups are encrypted, private and versioned, and that volumes get
// snapshots.
func TestCopies(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	bucket := tmpl.Resources["Backups"]
	if at(bucket.Properties, "BucketEncryption") == nil {
		t.Errorf("the bucket lacks BucketEncryption: %+v", bucket)
	}
	if !equal(at(bucket.Properties, "VersioningConfiguration", "Status"), "Enabled") {
		t.Error("the bucket has no versions, so a peer could destroy the backups of others")
	}
	for _, rule := range list(at(bucket.Properties, "LifecycleConfiguration", "Rules")) {
		if at(rule, "ExpirationInDays") != nil && at(rule, "Prefix") == nil {
			t.Error("an expiry rule without a prefix would remove the latest backup of a deleted cluster")
		}
	}
	for _, key := range []string{"BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls",
		"RestrictPublicBuckets"} {
		if at(bucket.Properties, "PublicAccessBlockConfiguration", key) != true {
			t.Errorf("the bucket lacks %s", key)
		}
	}
	policy := at(tmpl.Resources["Snapshots"].Properties, "PolicyDetails")
	if !equal(at(policy, "TargetTags", 0, "Key"), "underlay:cluster") ||
		!equal(at(policy, "Schedules", 0, "RetainRule", "Count"), 7) {
		t.Errorf("got the snapshot policy %v, want 7 copies of volumes with the cluster's tag", policy)
	}
}

// TestAlarms checks that all alarms exist, notify somebody, and watch resources of the stack.
func TestAlarms(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	alarms := tmpl.of("AWS::CloudWatch::Alarm")
	for _, name := range []string{"GatewayPeerOut", "ClusterPeerOut", "QuorumLost", "GatewayErrors"} {
		if _, ok := alarms[name]; !ok {
			t.Errorf("the alarm %s is missing", name)
		}
	}
	for name, alarm := range alarms {
		if alarm.Properties["AlarmActions"] == nil || alarm.Properties["TreatMissingData"] == nil {
			t.Errorf("%s: AlarmActions or TreatMissingData is missing", name)
		}
		for _, d := range list(alarm.Properties["Dimensions"]) {
			of, _, _ := strings.Cut(fmt.Sprint(at(d, "Value", "Fn::GetAtt")), ".")
			if _, ok := tmpl.Resources[of]; !ok {
				t.Errorf("%s: got the dimension of %s, which the stack lacks", name, of)
			}
		}
	}
	if got := alarms["QuorumLost"].Properties; !equal(at(got["Threshold"], "Fn::If"),
		[]any{"HasD", 3, 2}) ||
		got["TreatMissingData"] != "breaching" {
		t.Errorf("QuorumLost: got %v, want the threshold 3 or 2, with missing data as a breach", got)
	}
}
