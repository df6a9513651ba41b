package deploy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const module = "deploy/terraform"

func TestTerraformIsFormatted(t *testing.T) {
	run(t, tool(t, "terraform", "see developer.hashicorp.com/terraform/install"), "fmt", "-check",
		"-diff", "-recursive", module)
}

// snake converts the name of a parameter to that of a Terraform variable.
func snake(name string) string {
	return strings.ToLower(regexp.MustCompile(`([a-z])([A-Z])`).ReplaceAllString(name, "${1}_${2}"))
}

// TestTerraformUserData checks that the module has the template's user data.
func TestTerraformUserData(t *testing.T) {
	got, err := os.ReadFile(filepath.Join(root, module, "user-data.yaml.tftpl"))
	if err != nil {
		t.Fatal(err)
	}
	want := readTemplate(t, "cluster.yaml").userData()
	want = strings.NewReplacer("# ${Renewal}\n", "", "${AWS::StackName}", "${name}",
		"${AWS::Region}", "${region}", "${!", "$${").Replace(want)
	want = regexp.MustCompile(`\$\{[A-Z][A-Za-z0-9]+\}`).ReplaceAllStringFunc(want, snake)
	if string(got) != want {
		t.Errorf("got user data\n%s, want\n%s", got, want)
	}
}

// TestTerraformVariables checks that the module has the template's parameters and defaults. Zones
// and Renewal are exceptions, because the module looks up zones and does not replace machines.
func TestTerraformVariables(t *testing.T) {
	content, err := os.ReadFile(filepath.Join(root, module, "variables.tf"))
	if err != nil {
		t.Fatal(err)
	}
	variables := make(map[string]string) // defaults by name
	for _, v := range regexp.MustCompile(`(?s)variable "(\w+)" \{.*?\n\}`).FindAllStringSubmatch(
		string(content), -1) {
		value := regexp.MustCompile(`(?m)^  default += "?(.*?)"?$`).FindStringSubmatch(v[0])
		variables[v[1]] = strings.Join(slices.Concat(value)[min(1, len(value)):], "")
	}
	delete(variables, "name")
	for name, p := range readTemplate(t, "cluster.yaml").Parameters {
		if name == "Zones" || name == "Renewal" {
			continue
		}
		want := ""
		if p.Default != nil && name != "Volumes" {
			want = fmt.Sprint(p.Default)
		}
		got, there := variables[snake(name)]
		if !there || got != want && name != "Volumes" {
			t.Errorf("variable %s: got default %q (exists: %t), want %q", snake(name), got, there, want)
		}
		delete(variables, snake(name))
	}
	if len(variables) > 0 {
		t.Errorf("the template lacks parameters for the variables %v", variables)
	}
}

// everything turns on all options in the module's example.
const everything = `
provider "aws" {
  s3_use_path_style = true
}
module "underlay" {
  peers                   = 5
  secret_parameter        = "/underlay/secret"
  metrics_token_parameter = "/underlay/metrics-token"
  alarm_email             = "ops@example.org"
  certificate_arn         = "%[1]s"
  api_certificate_arn     = "%[1]s"
  hosted_zone_id          = "%[2]s"
  gateway_name            = "ipfs.example.org"
  api_name                = "api.example.org"
  key_arn                 = "arn:aws:kms:us-east-1:123456789012:key/1"
}
`

// TestTerraformMatchesStack creates a cluster with the module and one with the template. Both must
// pass the same checks, and the emulator must describe the same resources.
func TestTerraformMatchesStack(t *testing.T) {
	terraform := tool(t, "terraform", "see developer.hashicorp.com/terraform/install")
	home, err := os.UserHomeDir()
	if err != nil {
		t.Fatal(err)
	}
	plugins := filepath.Join(home, ".terraform.d/plugins")
	if _, err := os.Stat(filepath.Join(plugins, "registry.terraform.io/hashicorp/aws")); err != nil {
		t.Skipf("the AWS provider is not in %s: run terraform providers mirror", plugins)
	}
	e, tmpl := startEmulator(t), readTemplate(t, "cluster.yaml")
	// Terraform reads the bucket's tags at a host name of the account. This proxy answers those
	// requests.
	tags := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<ListTagsForResourceResult><Tags/></ListTagsForResourceResult>")
	}))
	t.Cleanup(tags.Close)
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(root, module))); err != nil {
		t.Fatal(err)
	}
	example := filepath.Join(dir, "example")
	override := fmt.Sprintf(everything, e.certificate(), e.zone())
	if err := os.WriteFile(filepath.Join(example, "emulator_override.tf"), []byte(override),
		0o600); err != nil {
		t.Fatal(err)
	}
	do := func(args ...string) []byte {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), terraform, args...)
		cmd.Dir = example
		cmd.Env = append(os.Environ(), "TF_CLI_CONFIG_FILE="+os.DevNull, "CHECKPOINT_DISABLE=1",
			"AWS_ENDPOINT_URL="+e.url, "AWS_REGION="+region,
			"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true",
			"HTTP_PROXY="+tags.URL, "no_proxy=")
		var complaints bytes.Buffer
		cmd.Stderr = &complaints
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("terraform %v: %v\n%s", args, err, complaints.Bytes())
		}
		return out
	}
	do("init", "-no-color", "-plugin-dir="+plugins)
	inputs := []string{"-no-color", "-input=false",
		"-var=package_url=s3://packages/underlay_0.1.0_amd64.deb",
		"-var=package_sha256=" + strings.Repeat("0", 64)}
	do(append([]string{"plan", "-out=plan"}, inputs...)...)
	checkPlan(t, do("show", "-json", "plan"), tmpl)
	for _, file := range []string{"alarms.tf", "snapshots.tf"} { // not supported by the emulator
		if err := os.Remove(filepath.Join(dir, file)); err != nil {
			t.Fatal(err)
		}
	}
	do(append([]string{"apply", "-auto-approve"}, inputs...)...)
	made := readState(t, do("show", "-json"))

	t.Run("listeners", func(t *testing.T) { listeners(t, e, made) })
	t.Run("target groups", func(t *testing.T) { targetGroups(t, e, made) })
	t.Run("security groups", func(t *testing.T) { securityGroups(t, e, made) })
	t.Run("machines", func(t *testing.T) { machines(t, e, made) })
	t.Run("volumes", func(t *testing.T) { volumes(t, e, made) })
	t.Run("user data", func(t *testing.T) { machineUserData(t, e, made) })
	got := e.describe(made)
	other := startEmulator(t)
	want := other.describe(everyStack(t, other, tmpl))
	for _, fact := range want {
		if !slices.Contains(got, fact) {
			t.Errorf("the module lacks the template's %s", fact)
		}
	}
	for _, fact := range got {
		if !slices.Contains(want, fact) {
			t.Errorf("the template lacks the module's %s", fact)
		}
	}
	t.Logf("both have the same %d properties", len(want))
}

// readResources returns the attributes of the module's resources in a plan or a state.
func readResources(t *testing.T, shown []byte) map[string]map[string]any {
	t.Helper()
	type values struct {
		Root struct {
			Modules []struct {
				Resources []struct {
					Address string
					Values  map[string]any
				}
			} `json:"child_modules"`
		} `json:"root_module"`
	}
	var all struct {
		Values  values
		Planned values `json:"planned_values"`
	}
	if err := json.Unmarshal(shown, &all); err != nil {
		t.Fatal(err)
	}
	found := make(map[string]map[string]any)
	for _, m := range slices.Concat(all.Values.Root.Modules, all.Planned.Root.Modules) {
		for _, r := range m.Resources {
			found[strings.TrimPrefix(r.Address, "module.underlay.")] = r.Values
		}
	}
	return found
}

// readState returns the resources that Terraform has created, by the names of the template.
func readState(t *testing.T, state []byte) stack {
	t.Helper()
	names := map[string]string{
		"aws_lb.gateway": "GatewayBalancer", "aws_lb.cluster": "ClusterBalancer",
		"aws_lb_target_group.gateway": "GatewayTargets", "aws_lb_target_group.cluster": "ClusterTargets",
		"aws_lb_target_group.s3":   "S3Targets",
		"aws_security_group.peers": "PeersGroup", "aws_security_group.gateway": "GatewayGroup",
		"aws_security_group.clients": "ClientGroup", "aws_security_group.cluster": "ClusterGroup",
		"aws_security_group.metrics[0]": "MetricsGroup", "aws_launch_template.machine": "Machine",
		"aws_s3_bucket.backups": "Backups", "aws_iam_role.peer": "PeerRole",
		"aws_iam_role.snapshots": "SnapshotRole", "aws_iam_instance_profile.peer": "PeerProfile",
	}
	for _, slot := range slots() {
		names[`aws_ebs_volume.peer["`+slot+`"]`] = "Volume" + strings.ToUpper(slot)
		names[`aws_autoscaling_group.slot["`+slot+`"]`] = "Slot" + strings.ToUpper(slot)
	}
	made := stack{resources: make(map[string]string)}
	for address, values := range readResources(t, state) {
		if name := names[address]; name != "" {
			made.resources[name] = fmt.Sprint(values["id"])
		}
	}
	if len(made.resources) != len(names) {
		t.Fatalf("got %d resources from Terraform, want %d: %v", len(made.resources), len(names),
			made.resources)
	}
	return made
}
