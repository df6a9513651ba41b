package deploy

import (
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/testkit"
)

// The files that the user data writes.
const (
	bootFile    = "/etc/underlay/boot.env"
	installFile = "/usr/local/sbin/underlay-install"
	copiesFile  = "/etc/systemd/system/underlay.service.d/copies.conf"
)

// cloudConfig returns the contents of the files that the user data writes, by their paths.
func cloudConfig(t *testing.T, text string) map[string]string {
	t.Helper()
	if !strings.HasPrefix(text, "#cloud-config\n") {
		t.Fatalf("got user data %.40q, want a cloud-config", text)
	}
	var parsed struct {
		Files []struct {
			Path, Content, Permissions string
		} `yaml:"write_files"`
		Commands [][]string `yaml:"runcmd"`
	}
	if err := yaml.Unmarshal([]byte(text), &parsed); err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for _, f := range parsed.Files {
		files[f.Path] = f.Content
		if f.Path == installFile && f.Permissions != "0755" {
			t.Errorf("got %s with mode %s, want 0755", f.Path, f.Permissions)
		}
	}
	if files[bootFile] == "" || files[installFile] == "" ||
		!equal(parsed.Commands, [][]string{{"systemctl", "enable", "--now", "underlay-deadline.timer"},
			{installFile}}) {
		t.Fatalf("got user data %+v, want boot.env, the deadline, a script and a run of it", parsed)
	}
	return files
}

// checkCloudConfig validates user data with cloud-init.
func checkCloudConfig(t *testing.T, text []byte) {
	t.Helper()
	file := testkit.TempFile(t, "user-data", text)
	if out := run(t, tool(t, "cloud-init", "apt-get install cloud-init"), "schema", "--config-file",
		file); !strings.Contains(out, "Valid") {
		t.Errorf("cloud-init schema: got %s, want it valid", out)
	}
}

// Without a parameter for the admin token, the machines read the one that the stack has generated.
// Only the value "none" leaves them without a token.
func TestUserDataNamesTheAdminToken(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	if nested := regexp.MustCompile(`\$\{[^}]*\$\{`).FindString(tmpl.body); nested != "" {
		t.Errorf("got %q; AWS does not document a variable of Fn::Sub inside another", nested)
	}
	for given, want := range map[string]string{"/own": "/own", "none": "",
		"": "/aws/reference/secretsmanager/underlay/prod/admin-token"} {
		e := evaluate(t, tmpl, map[string]string{"AWS::StackName": "prod", "AdminTokenParameter": given})
		got, err := newFakes(t, t.TempDir()).run("set -u\n" + cloudConfig(t, e.userData())[bootFile] +
			`printf %s "$ADMIN_TOKEN_PARAMETER"`)
		if got != want || err != nil {
			t.Errorf("with %q: got %q, %v, want %s", given, got, err, want)
		}
	}
}

// A stack without an admin token generates none, and opens the private port to no further group.
func TestStackWithoutAdminToken(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	open := evaluate(t, tmpl, map[string]string{"AdminTokenParameter": "none"})
	if got := changed(evaluate(t, tmpl, nil), open); !equal(got, "[AdminToken Machine TokenPolicy]") {
		t.Errorf("the update changes %v, want only the token and the machines", got)
	}
	for _, c := range []struct {
		admin, metrics string
		accepted       bool
	}{
		{"none", "", true}, {"none", "/metrics", false}, {"", "/metrics", true},
		{"/none", "/metrics", true},
	} {
		params := map[string]string{"AdminTokenParameter": c.admin, "MetricsTokenParameter": c.metrics}
		if got := evaluate(t, tmpl, params).accepted(); got != c.accepted {
			t.Errorf("%v: got them accepted: %t, want %t", params, got, c.accepted)
		}
	}
}
