package deploy

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// notEmulated returns the types of resources that the emulator does not support. Only the tests in
// policy_test.go cover them.
func notEmulated() []string {
	return []string{"AWS::CloudFormation::WaitCondition", "AWS::CloudWatch::Alarm",
		"AWS::DLM::LifecyclePolicy", "AWS::SecretsManager::Secret"}
}

// TestStacks creates both stacks with all options, and checks the resulting resources.
func TestStacks(t *testing.T) {
	e, tmpl := startEmulator(t), readTemplate(t, "cluster.yaml")
	cluster := everyStack(t, e, tmpl)
	t.Run("every resource", func(t *testing.T) { everyResource(t, tmpl, cluster) })
	t.Run("listeners", func(t *testing.T) { listeners(t, e, cluster) })
	t.Run("target groups", func(t *testing.T) { targetGroups(t, e, cluster) })
	t.Run("security groups", func(t *testing.T) { securityGroups(t, e, cluster) })
	t.Run("machines", func(t *testing.T) { machines(t, e, cluster) })
	t.Run("volumes", func(t *testing.T) { volumes(t, e, cluster) })
	t.Run("user data", func(t *testing.T) { machineUserData(t, e, cluster) })
	if got := cluster.outputs["GatewayUrl"]; got != "https://ipfs.example.org" {
		t.Errorf("got GatewayUrl %s, want https://ipfs.example.org", got)
	}
	if got := cluster.outputs["RestUrl"]; got != "https://api.example.org:9095" {
		t.Errorf("got RestUrl %s, want https://api.example.org:9095", got)
	}
}

// everyStack creates a cluster with all options.
func everyStack(t *testing.T, e emulator, tmpl template) stack {
	t.Helper()
	network := e.create("net", readTemplate(t, "network.yaml"), nil)
	return e.create("prod", tmpl, map[string]string{
		"VpcId": network.outputs["VpcId"], "SubnetIds": network.outputs["SubnetIds"],
		"Zones": network.outputs["Zones"], "Peers": "12", "Copies": "2",
		"PackageUrl": "s3://packages/underlay_0.1.0_amd64.deb", "PackageSha256": strings.Repeat("0", 64),
		"SecretParameter": "/underlay/secret", "MetricsTokenParameter": "/underlay/metrics-token",
		"AlarmEmail":     "ops@example.org",
		"CertificateArn": e.certificate(), "HostedZoneId": e.zone(), "GatewayName": "ipfs.example.org",
		"ApiName": "api.example.org", "ApiCertificateArn": e.certificate(),
		"KeyArn":   "arn:aws:kms:us-east-1:123456789012:key/1",
		"BackupTo": "s3://saved/prod", "BackupKeyArn": "arn:aws:kms:us-east-1:123456789012:key/2",
	})
}

// TestSmallestStack creates a cluster without options, and with some existing volumes.
func TestSmallestStack(t *testing.T) {
	e := startEmulator(t)
	network := e.create("net", readTemplate(t, "network.yaml"), nil)
	tmpl := readTemplate(t, "cluster.yaml")
	cluster := e.create("prod", tmpl, map[string]string{
		"VpcId": network.outputs["VpcId"], "SubnetIds": network.outputs["SubnetIds"],
		"Zones":      network.outputs["Zones"],
		"PackageUrl": "https://example.org/underlay.deb", "PackageSha256": strings.Repeat("0", 64),
		"SecretParameter": "/underlay/secret", "AdminTokenParameter": "/underlay/admin-token",
		"Volumes": "vol-1,new,vol-3",
	})
	for _, name := range []string{"GatewayHttps", "GatewayRecords", "AlarmTopic", "AdminToken",
		"ApiRecord", "MetricsGroup", "MetricsToPeers", "VolumeA", "VolumeC", "VolumeD", "SlotD"} {
		if cluster.resources[name] != "" {
			t.Errorf("%s was created without its option", name)
		}
	}
	if got, want := cluster.outputs["PeerVolumes"],
		"vol-1,"+cluster.resources["VolumeB"]+",vol-3"; got != want {
		t.Errorf("got PeerVolumes %s, want %s", got, want)
	}
	if got := cluster.outputs["GatewayUrl"]; !strings.HasPrefix(got, "http://") {
		t.Errorf("got GatewayUrl %s, want http without a certificate", got)
	}
}

func (e emulator) certificate() string {
	e.t.Helper()
	var got struct{ CertificateArn string }
	answer := e.send("acm", "application/x-amz-json-1.1", "CertificateManager.RequestCertificate", "/",
		`{"DomainName": "ipfs.example.org"}`)
	if err := json.Unmarshal(answer, &got); err != nil {
		e.t.Fatal(err)
	}
	return got.CertificateArn
}

func (e emulator) zone() string {
	e.t.Helper()
	answer := string(e.send("route53", "text/xml", "", "/2013-04-01/hostedzone",
		`<CreateHostedZoneRequest><Name>example.org</Name><CallerReference>1</CallerReference></CreateHostedZoneRequest>`))
	_, id, _ := strings.Cut(answer, "/hostedzone/")
	id, _, _ = strings.Cut(id, "<")
	return id
}

func everyResource(t *testing.T, tmpl template, made stack) {
	for name, r := range tmpl.Resources {
		if _, ok := made.resources[name]; ok == slices.Contains(notEmulated(), r.Type) {
			t.Errorf("%s (%s): got it created: %t, want %t", name, r.Type, ok, !ok)
		}
	}
	t.Logf("created %d of %d resources; the others have the types %v", len(made.resources),
		len(tmpl.Resources), notEmulated())
}

func listeners(t *testing.T, e emulator, made stack) {
	targets := map[string]string{made.resources["GatewayTargets"]: "GatewayTargets",
		made.resources["ClusterTargets"]: "ClusterTargets", made.resources["S3Targets"]: "S3Targets"}
	for balancer, want := range map[string][]string{
		"GatewayBalancer": {"HTTP 80 redirects to HTTPS 443", "HTTPS 443 to GatewayTargets"},
		"ClusterBalancer": {"HTTPS 5001 to ClusterTargets", "HTTPS 9095 to ClusterTargets",
			"HTTPS 9098 to S3Targets"},
	} {
		var answer struct {
			Listeners []struct {
				Port, Protocol string
				Actions        []struct {
					Type, TargetGroupArn string
					RedirectConfig       struct{ Protocol, Port string }
				} `xml:"DefaultActions>member"`
			} `xml:"DescribeListenersResult>Listeners>member"`
		}
		e.balancing("DescribeListeners", &answer, "LoadBalancerArn", made.resources[balancer])
		var got []string
		for _, l := range answer.Listeners {
			for _, a := range l.Actions {
				if a.Type == "redirect" {
					got = append(got, fmt.Sprintf("%s %s redirects to %s %s", l.Protocol, l.Port,
						a.RedirectConfig.Protocol, a.RedirectConfig.Port))
					continue
				}
				got = append(got, fmt.Sprintf("%s %s to %s", l.Protocol, l.Port, targets[a.TargetGroupArn]))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: got listeners %q, want %q", balancer, got, want)
		}
	}
	for balancer, scheme := range map[string]string{"GatewayBalancer": "internet-facing",
		"ClusterBalancer": "internal"} {
		var answer struct {
			Balancers []struct {
				Scheme string
				Groups []string `xml:"SecurityGroups>member"`
				Zones  []string `xml:"AvailabilityZones>member>ZoneName"`
			} `xml:"DescribeLoadBalancersResult>LoadBalancers>member"`
		}
		e.balancing("DescribeLoadBalancers", &answer, "LoadBalancerArns.member.1",
			made.resources[balancer])
		group := made.resources[strings.Replace(balancer, "Balancer", "Group", 1)]
		for _, b := range answer.Balancers {
			if cmp.Or(b.Scheme, "internet-facing") != scheme || !slices.Equal(b.Groups, []string{group}) ||
				len(b.Zones) != 3 {
				t.Errorf("%s: got %+v, want it %s, with the group %s and in three zones", balancer, b, scheme,
					group)
			}
		}
		if len(answer.Balancers) != 1 {
			t.Errorf("%s: got %d balancers, want 1", balancer, len(answer.Balancers))
		}
	}
}

func targetGroups(t *testing.T, e emulator, made stack) {
	for name, want := range map[string]string{
		"GatewayTargets": "HTTP 8080, check HTTP traffic-port /readyz 200 every 10 s within 5 s, 2 up, " +
			"2 down",
		"S3Targets": "HTTP 9098, check HTTP traffic-port /readyz 200 every 10 s within 5 s, 2 up, 2 down",
		"ClusterTargets": "HTTP 9095, check HTTP traffic-port /health 204 every 10 s within 5 s, 2 up, " +
			"2 down",
	} {
		var answer struct {
			Groups []struct {
				Protocol, Port, HealthCheckProtocol, HealthCheckPort, HealthCheckPath  string
				HealthCheckIntervalSeconds, HealthCheckTimeoutSeconds                  string
				HealthyThresholdCount, UnhealthyThresholdCount, HealthCheckEnabled, ID string
				Code                                                                   string `xml:"Matcher>HttpCode"`
			} `xml:"DescribeTargetGroupsResult>TargetGroups>member"`
		}
		e.balancing("DescribeTargetGroups", &answer, "TargetGroupArns.member.1", made.resources[name])
		if len(answer.Groups) != 1 {
			t.Fatalf("%s: got %d target groups, want 1", name, len(answer.Groups))
		}
		g := answer.Groups[0]
		got := fmt.Sprintf("%s %s, check %s %s %s %s every %s s within %s s, %s up, %s down", g.Protocol,
			g.Port, g.HealthCheckProtocol, g.HealthCheckPort,
			g.HealthCheckPath, g.Code, g.HealthCheckIntervalSeconds, g.HealthCheckTimeoutSeconds,
			g.HealthyThresholdCount, g.UnhealthyThresholdCount)
		if got != want {
			t.Errorf("%s: got\n%s, want\n%s", name, got, want)
		}
	}
}

func securityGroups(t *testing.T, e emulator, made stack) {
	names := make(map[string]string)
	for name, id := range made.resources {
		names[id] = name
	}
	for name, want := range map[string][]string{
		"GatewayGroup": {"tcp 443 from 0.0.0.0/0", "tcp 80 from 0.0.0.0/0"},
		"ClientGroup":  nil,
		"MetricsGroup": nil,
		"ClusterGroup": {"tcp 5001 from ClientGroup", "tcp 9095 from ClientGroup",
			"tcp 9098 from ClientGroup"},
		"PeersGroup": {
			"tcp 4001 from 0.0.0.0/0", "tcp 8080 from GatewayGroup", "tcp 9095 from ClusterGroup",
			"tcp 9095 from MetricsGroup", "tcp 9095 from PeersGroup",
			"tcp 9096 from PeersGroup", "tcp 9098 from ClusterGroup", "udp 4001 from 0.0.0.0/0",
		},
	} {
		var answer struct {
			Rules []struct {
				Protocol string   `xml:"ipProtocol"`
				From     string   `xml:"fromPort"`
				To       string   `xml:"toPort"`
				Groups   []string `xml:"groups>item>groupId"`
				Ranges   []string `xml:"ipRanges>item>cidrIp"`
			} `xml:"securityGroupInfo>item>ipPermissions>item"`
		}
		e.ec2("DescribeSecurityGroups", &answer, "GroupId.1", made.resources[name])
		var got []string
		for _, r := range answer.Rules {
			if r.From != r.To {
				t.Errorf("%s: got a range of ports %+v, want single ports", name, r)
			}
			for _, from := range r.Ranges {
				got = append(got, fmt.Sprintf("%s %s from %s", r.Protocol, r.From, from))
			}
			for _, from := range r.Groups {
				got = append(got, fmt.Sprintf("%s %s from %s", r.Protocol, r.From, names[from]))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: got rules\n%q, want\n%q", name, got, want)
		}
	}
}

// machines checks that each slot has one machine, with the right tags and behind both balancers.
func machines(t *testing.T, e emulator, made stack) {
	zones := make(map[string]bool)
	for _, slot := range slots() {
		slot = strings.ToUpper(slot)
		var answer struct {
			Machines []struct {
				Zone string `xml:"placement>availabilityZone"`
				Tags []struct {
					Key   string `xml:"key"`
					Value string `xml:"value"`
				} `xml:"tagSet>item"`
			} `xml:"reservationSet>item>instancesSet>item"`
		}
		e.ec2("DescribeInstances", &answer, "Filter.1.Name", "tag:underlay:slot", "Filter.1.Value.1",
			strings.ToLower(slot))
		if len(answer.Machines) != 1 {
			t.Fatalf("slot %s: got %d machines, want 1", slot, len(answer.Machines))
		}
		tags := make(map[string]string)
		for _, tag := range answer.Machines[0].Tags {
			tags[tag.Key] = tag.Value
		}
		if tags["underlay:cluster"] != "prod" ||
			tags["underlay:volume"] != made.resources["Volume"+slot] {
			t.Errorf("slot %s: got a machine with wrong tags %v", slot, tags)
		}
		zones[answer.Machines[0].Zone] = true
		var group struct {
			Targets []string `xml:"DescribeAutoScalingGroupsResult>AutoScalingGroups>member>TargetGroupARNs>member"`
			Health  string   `xml:"DescribeAutoScalingGroupsResult>AutoScalingGroups>member>HealthCheckType"`
		}
		e.call("autoscaling", "2011-01-01", "DescribeAutoScalingGroups", &group,
			"AutoScalingGroupNames.member.1", made.resources["Slot"+slot])
		want := []string{made.resources["GatewayTargets"], made.resources["ClusterTargets"],
			made.resources["S3Targets"]}
		slices.Sort(want)
		slices.Sort(group.Targets)
		if !slices.Equal(group.Targets, want) || group.Health != "EC2" {
			t.Errorf("slot %s: got %+v, want the health check EC2 and the targets %v", slot, group, want)
		}
	}
	if len(zones) != 3 {
		t.Errorf("got machines in the zones %v, want three zones", slices.Collect(maps.Keys(zones)))
	}
}

func volumes(t *testing.T, e emulator, made stack) {
	zones := make(map[string]bool)
	for _, slot := range slots() {
		slot = strings.ToUpper(slot)
		var answer struct {
			Size string `xml:"volumeSet>item>size"`
			Zone string `xml:"volumeSet>item>availabilityZone"`
		}
		e.ec2("DescribeVolumes", &answer, "VolumeId.1", made.resources["Volume"+slot])
		if answer.Size != "512" {
			t.Errorf("volume %s: got %s GiB, want 512", slot, answer.Size)
		}
		zones[answer.Zone] = true
	}
	if len(zones) != 3 {
		t.Errorf("got volumes in the zones %v, want three zones", slices.Collect(maps.Keys(zones)))
	}
}

// machineUserData checks the user data of a machine. EC2 accepts at most 16 KiB.
func machineUserData(t *testing.T, e emulator, made stack) {
	var answer struct {
		UserData string `xml:"launchTemplateVersionSet>item>launchTemplateData>userData"`
	}
	e.ec2("DescribeLaunchTemplateVersions", &answer, "LaunchTemplateId", made.resources["Machine"])
	raw, err := base64.StdEncoding.DecodeString(answer.UserData)
	if err != nil || len(raw) == 0 || len(raw) > 16<<10 {
		t.Fatalf("got user data of %d bytes, want 1 to 16384: %v", len(raw), err)
	}
	t.Logf("user data: %d bytes", len(raw))
	boot := cloudConfig(t, string(raw))[bootFile]
	for _, line := range []string{"CLUSTER='prod'", "AWS_REGION='us-east-1'",
		"SECRET_PARAMETER='/underlay/secret'", "METRICS_TOKEN_PARAMETER='/underlay/metrics-token'",
		"GENESIS='/underlay/prod/genesis-" + made.resources["PeersGroup"] + "'",
		"BACKUPS='" + made.resources["Backups"] + "'"} {
		if !strings.Contains(boot, line+"\n") {
			t.Errorf("boot.env lacks %s:\n%s", line, boot)
		}
	}
	checkCloudConfig(t, raw)
}
