package deploy

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// creators has the API call that creates each type of resource. It is empty if the model of that
// call has no limits.
var creators = map[string]string{
	"AWS::AutoScaling::AutoScalingGroup":        "autoscaling CreateAutoScalingGroup",
	"AWS::CloudFormation::WaitCondition":        "",
	"AWS::CloudWatch::Alarm":                    "cloudwatch PutMetricAlarm",
	"AWS::DLM::LifecyclePolicy":                 "dlm CreateLifecyclePolicy",
	"AWS::EC2::InternetGateway":                 "",
	"AWS::EC2::LaunchTemplate":                  "ec2 CreateLaunchTemplate",
	"AWS::EC2::Route":                           "",
	"AWS::EC2::RouteTable":                      "",
	"AWS::EC2::SecurityGroup":                   "",
	"AWS::EC2::SecurityGroupIngress":            "",
	"AWS::EC2::Subnet":                          "",
	"AWS::EC2::SubnetRouteTableAssociation":     "",
	"AWS::EC2::VPC":                             "ec2 CreateVpc",
	"AWS::EC2::VPCGatewayAttachment":            "",
	"AWS::EC2::Volume":                          "ec2 CreateVolume",
	"AWS::ElasticLoadBalancingV2::Listener":     "elbv2 CreateListener",
	"AWS::ElasticLoadBalancingV2::LoadBalancer": "elbv2 CreateLoadBalancer",
	"AWS::ElasticLoadBalancingV2::TargetGroup":  "elbv2 CreateTargetGroup",
	"AWS::IAM::InstanceProfile":                 "iam CreateInstanceProfile",
	"AWS::IAM::Policy":                          "iam PutRolePolicy",
	"AWS::IAM::Role":                            "iam CreateRole",
	"AWS::Route53::RecordSetGroup":              "",
	"AWS::S3::Bucket":                           "s3 CreateBucket",
	"AWS::SecretsManager::Secret":               "secretsmanager CreateSecret",
	"AWS::SSM::Parameter":                       "ssm PutParameter",
	"AWS::SNS::Topic":                           "sns CreateTopic",
}

// TestPropertiesAreWithinLimits checks the characters, lengths, ranges and enumerations of all
// properties against the limits of AWS. cfn-lint and the emulator check few of them.
func TestPropertiesAreWithinLimits(t *testing.T) {
	data, models := botocoreData(t), make(map[string]model)
	for _, name := range []string{"network.yaml", "cluster.yaml"} {
		for id, r := range readTemplate(t, name).Resources {
			creator, known := creators[r.Type]
			if !known {
				t.Errorf("%s: %s: add %s to creators", name, id, r.Type)
			}
			service, call, limited := strings.Cut(creator, " ")
			if !limited {
				continue
			}
			m, read := models[service]
			if !read {
				m = readModel(t, data, service)
				models[service] = m
			}
			input := m.Operations[call].Input.Shape
			if input == "" {
				t.Fatalf("%s: botocore has no call %s of %s", r.Type, call, service)
			}
			for _, fault := range m.faults(input, id, r.Properties) {
				t.Errorf("%s: %s", name, fault)
			}
		}
	}
}

func TestLimitsAreEnforced(t *testing.T) {
	m := readModel(t, botocoreData(t), "dlm")
	for _, c := range []struct {
		description any
		faults      int
	}{
		{"daily snapshots", 0},
		{"the peers' snapshots", 1},
		{strings.Repeat("x", 501), 1},
		{map[string]any{"Fn::If": []any{"HasName", "right", "wrong!"}}, 1},
		{map[string]any{"Fn::Sub": "snapshots of ${AWS::StackName}"}, 0},
		{map[string]any{"Fn::Sub": "snapshots of ${AWS::StackName}!"}, 1},
		{ref("AWS::StackName"), 0},
	} {
		got := m.faults("CreateLifecyclePolicyRequest", "Snapshots",
			map[string]any{"Description": c.description})
		if len(got) != c.faults {
			t.Errorf("check %v: got faults %q, want %d", c.description, got, c.faults)
		}
	}
}

// TestSecurityGroupDescriptions checks limits that are in the documentation of EC2 alone.
func TestSecurityGroupDescriptions(t *testing.T) {
	allowed := regexp.MustCompile(`^[a-zA-Z0-9 ._:/()#,@\[\]+=&;{}!$*-]{1,255}$`)
	tmpl := readTemplate(t, "cluster.yaml")
	check := func(name string, text any) {
		if !allowed.MatchString(fmt.Sprint(text)) {
			t.Errorf("%s: EC2 refuses the description %q", name, text)
		}
	}
	for name, group := range tmpl.of("AWS::EC2::SecurityGroup") {
		check(name, group.Properties["GroupDescription"])
		for _, rule := range slices.Concat(list(group.Properties["SecurityGroupIngress"]),
			list(group.Properties["SecurityGroupEgress"])) {
			check(name, at(rule, "Description"))
		}
	}
	for name, rule := range tmpl.of("AWS::EC2::SecurityGroupIngress") {
		check(name, rule.Properties["Description"])
	}
}

// botocoreData returns the folder with AWS's models of its services, or skips the test.
func botocoreData(t *testing.T) string {
	t.Helper()
	python := tool(t, "python3", "apt-get install python3")
	out, err := exec.CommandContext(t.Context(), python, "-c",
		"import botocore; print(botocore.__path__[0])").Output()
	if err != nil {
		t.Skip("botocore is not installed: pip install botocore")
	}
	return filepath.Join(strings.TrimSpace(string(out)), "data")
}

// model describes the calls of a service.
type model struct {
	Operations map[string]struct{ Input struct{ Shape string } }
	Shapes     map[string]struct {
		Members  map[string]member // the fields of a structure
		Required []string          // the names of required fields
		Member   member            // the elements of a list
		Type     string
		Enum     []string
		Pattern  string
		Min, Max *float64 // limits of a number or a length
	}
}

// member is a field of a structure or an element of a list. LocationName and QueryName are its name
// in a request, if that differs.
type member struct{ Shape, LocationName, QueryName string }

func readModel(t *testing.T, data, service string) (m model) {
	t.Helper()
	versions, err := filepath.Glob(filepath.Join(data, service, "*", "service-2.json.gz"))
	if err != nil || len(versions) == 0 {
		t.Skipf("botocore has no compressed model of %s: pip install --upgrade botocore", service)
	}
	f, err := os.Open(slices.Max(versions))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r, err := gzip.NewReader(f)
	if err == nil {
		err = json.NewDecoder(r).Decode(&m)
	}
	if err != nil {
		t.Fatalf("read %s: %v", f.Name(), err)
	}
	return m
}

// faults returns the values in v that AWS refuses. It skips properties that the call has under
// another name, and values that only AWS can compute.
func (m model) faults(shape, path string, v any) (found []string) {
	s := m.Shapes[shape]
	switch v := v.(type) {
	case map[string]any:
		if text, ok := v["Fn::Sub"].(string); ok {
			return m.faults(shape, path, text)
		}
		if branches := list(v["Fn::If"]); len(branches) == 3 {
			return append(m.faults(shape, path, branches[1]), m.faults(shape, path, branches[2])...)
		}
		for name, member := range s.Members {
			if inner, ok := v[name]; ok {
				found = append(found, m.faults(member.Shape, path+"."+name, inner)...)
			}
		}
		return found
	case []any:
		if s.Type != "list" {
			return nil // CloudFormation joins the list into a text
		}
		for i, inner := range v {
			found = append(found, m.faults(s.Member.Shape, fmt.Sprintf("%s.%d", path, i), inner)...)
		}
	}
	if reason := m.refuses(shape, v); reason != "" {
		found = append(found, fmt.Sprintf("%s: AWS refuses %q: %s", path, fmt.Sprint(v), reason))
	}
	return found
}

// refuses returns the limit that a value exceeds, or an empty text.
func (m model) refuses(shape string, v any) string {
	s, text := m.Shapes[shape], fmt.Sprint(v)
	if text = pseudo.Replace(text); strings.Contains(text, "${") {
		return ""
	}
	size := float64(utf8.RuneCountInString(text))
	switch s.Type {
	case "list":
		size = float64(len(list(v)))
	case "integer", "long", "float", "double":
		var err error
		if size, err = strconv.ParseFloat(text, 64); err != nil {
			return "not a number"
		}
	case "string":
		if len(s.Enum) > 0 && !slices.Contains(s.Enum, text) {
			return fmt.Sprintf("not one of %v", s.Enum)
		}
		if s.Pattern != "" && !regexp.MustCompile(`^(?:`+goPattern(s.Pattern)+`)$`).MatchString(text) {
			return "does not match " + s.Pattern
		}
	default:
		return ""
	}
	if s.Min != nil && size < *s.Min || s.Max != nil && size > *s.Max {
		return fmt.Sprintf("%v is out of range", size)
	}
	return ""
}

// pseudo replaces the pseudo parameters of CloudFormation.
var pseudo = strings.NewReplacer("${AWS::StackName}", "prod", "${AWS::Partition}", "aws",
	"${AWS::Region}", region,
	"${AWS::AccountId}", "123456789012")

// goPattern converts a Java pattern to Go.
func goPattern(java string) string {
	java = strings.NewReplacer(`\uD800\uDC00-\uDBFF\uDFFF`, `\x{10000}-\x{10FFFF}`, `\p{all}`,
		`\x{0}-\x{10FFFF}`).Replace(java)
	return regexp.MustCompile(`\\u([0-9A-Fa-f]{4})`).ReplaceAllString(java, `\x{$1}`)
}
