package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

const module = "deploy/terraform"

func TestTerraformIsFormatted(t *testing.T) {
	run(t, tool(t, "terraform", "see developer.hashicorp.com/terraform/install"), "fmt", "-check",
		"-diff", "-recursive", module)
}

// snake converts the name of a parameter to that of a Terraform variable.
func snake(name string) string {
	return strings.ToLower(regexp.MustCompile(`([a-z0-9])([A-Z])`).ReplaceAllString(name, "${1}_${2}"))
}

// TestTerraformPassesEverything checks that the module passes all parameters and outputs.
func TestTerraformPassesEverything(t *testing.T) {
	tmpl, main := readTemplate(t, "cluster.yaml"), source(t, module+"/main.tf")
	for name := range tmpl.Parameters {
		passed := regexp.MustCompile(`(?m)^ +` + name + ` += .*\bvar\.` + snake(name) + `\b`)
		if name != "Zones" && !passed.MatchString(main) {
			t.Errorf("main.tf does not pass the parameter %s", name)
		}
	}
	for name := range tmpl.Outputs {
		passed := regexp.MustCompile(`output "` + snake(name) + `" \{\n.*\n.*\b` + name + `\b`)
		if !passed.MatchString(source(t, module+"/outputs.tf")) {
			t.Errorf("outputs.tf lacks the output %s", name)
		}
	}
}

// TestTerraformVariables checks that the module has the template's parameters and defaults. It
// looks up the zones itself.
func TestTerraformVariables(t *testing.T) {
	variables := make(map[string]string) // defaults by name
	for _, v := range regexp.MustCompile(`(?s)variable "(\w+)" \{.*?\n\}`).FindAllStringSubmatch(
		source(t, module+"/variables.tf"), -1) {
		value := regexp.MustCompile(`(?m)^  default += "?(.*?)"?$`).FindStringSubmatch(v[0])
		variables[v[1]] = strings.Join(slices.Concat(value)[min(1, len(value)):], "")
	}
	delete(variables, "name")
	delete(variables, "cold_place") // the module grants that access itself
	for name, p := range readTemplate(t, "cluster.yaml").Parameters {
		if name == "Zones" {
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

// example is a copy of the module's example, whose provider uses an emulator of AWS.
type example struct {
	emulator
	terraform, dir string
}

func newExample(t *testing.T) example {
	t.Helper()
	terraform := tool(t, "terraform", "see developer.hashicorp.com/terraform/install")
	plugins := filepath.Join(os.Getenv("HOME"), ".terraform.d/plugins")
	if _, err := os.Stat(filepath.Join(plugins, "registry.terraform.io/hashicorp/aws")); err != nil {
		t.Skipf("the AWS provider is not in %s: run terraform providers mirror", plugins)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(root, "deploy"))); err != nil {
		t.Fatal(err)
	}
	e := example{startEmulator(t), terraform, filepath.Join(dir, "terraform/example")}
	e.must("init", "-plugin-dir="+plugins)
	return e
}

func (e example) run(args ...string) (string, error) {
	cmd := exec.CommandContext(e.t.Context(), e.terraform, append(args, "-no-color")...)
	cmd.Dir = e.dir
	cmd.Env = append(os.Environ(), "TF_CLI_CONFIG_FILE="+os.DevNull, "CHECKPOINT_DISABLE=1",
		"TF_INPUT=0", "TF_VAR_package_url=s3://packages/underlay_0.1.0_amd64.deb",
		"TF_VAR_package_sha256="+strings.Repeat("0", 64),
		"AWS_ENDPOINT_URL="+e.url, "AWS_REGION="+region, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (e example) must(args ...string) string {
	e.t.Helper()
	out, err := e.run(args...)
	if err != nil {
		e.t.Fatalf("terraform %v: %v\n%s", args, err, out)
	}
	return out
}

func (e example) write(name, content string) {
	e.t.Helper()
	testkit.WriteFile(e.t, filepath.Join(e.dir, name), content)
}

// earlierState is a state of the module from before it used the stack, with one resource.
const earlierState = `{"version": 4, "resources": [{"module": "module.underlay", "mode": "managed",
	"provider": "provider[\"registry.terraform.io/hashicorp/aws\"]", %s}]}`

// TestTerraformApplies applies the example. Before that it must refuse the state of the earlier
// module, whose resources it would delete.
func TestTerraformApplies(t *testing.T) {
	e := newExample(t)
	for _, resource := range []string{
		`"type": "aws_ebs_volume", "name": "peer",
			"instances": [{"index_key": "a", "attributes": {"id": "vol-1"}}]`,
		`"type": "aws_launch_template", "name": "machine", "instances": [{"attributes": {"id": "lt-1"}}]`,
	} {
		e.write("earlier.tfstate", fmt.Sprintf(earlierState, resource))
		out, err := e.run("plan", "-refresh=false", "-state=earlier.tfstate")
		if !strings.Contains(out, "cannot be destroyed") ||
			!strings.Contains(out, "state of the earlier module: see README.md") {
			t.Errorf("plan with %s: got %v, want a refusal\n%s", resource, err, out)
		}
	}

	e.write("options_override.tf", `module "underlay" {
		admin_token_parameter   = "none"
		metrics_token_parameter = "/underlay/metrics-token"
	}`)
	if out, err := e.run("plan"); err == nil || !strings.Contains(out, "needs an admin token") {
		t.Errorf("plan with metrics and without an admin token: got %v, want a refusal\n%s", err, out)
	}

	// The emulator does not split the defaults of lists.
	main := strings.Replace(source(t, module+"/example/main.tf"), "{ Zones =",
		`{ SubnetCidrs = "10.42.0.0/20,10.42.16.0/20,10.42.32.0/20", Zones =`, 1)
	e.write("main.tf", main)
	e.write("options_override.tf", `module "underlay" {
		peers                 = 4
		volumes               = { b = "vol-1" }
		admin_token_parameter = "/underlay/admin-token"
		cold_place            = "s3://mine/prod"
	}`)
	e.must("apply", "-auto-approve")
	var got struct {
		Underlay struct{ Value map[string]any }
	}
	if err := json.Unmarshal([]byte(e.must("output", "-json")), &got); err != nil {
		t.Fatal(err)
	}
	made := e.read("prod", "CREATE_COMPLETE")
	want := map[string]any{"peer_volumes": map[string]any{"a": made.resources["VolumeA"], "b": "vol-1",
		"c": made.resources["VolumeC"], "d": made.resources["VolumeD"]}}
	for _, name := range []string{"GatewayUrl", "RpcUrl", "RestUrl", "S3Url", "BackupBucket",
		"ClientSecurityGroup"} {
		want[snake(name)] = made.outputs[name]
	}
	for name, value := range want {
		if !equal(got.Underlay.Value[name], value) || value == "" {
			t.Errorf("output %s: got %v, want %v", name, got.Underlay.Value[name], value)
		}
	}
	e.mayUseCold(made.resources["PeerRole"])
	if testkit.FaultMode() { // an existing network keeps its zones
		e.write("main.tf", strings.Replace(main, "local.zones, 0, 3", "local.zones, 1, 4", 1))
		e.must("plan", "-detailed-exitcode", "-refresh=false", "-target=aws_cloudformation_stack.network")
	}
}
