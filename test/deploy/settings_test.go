package deploy

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/cmd/underlay/ownsettings"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/test/testkit"
)

const settingsFile = "etc/underlay/underlay.yaml"

// machineOf returns a machine with the user data and the links of a stack.
func machineOf(t *testing.T, e evaluation) machine {
	t.Helper()
	m := newMachine(t)
	maps.Copy(e.params, map[string]string{"AWS::StackName": "prod", "SecretParameter": "/secret",
		"AdminTokenParameter": "/token", "PeersGroup.GroupId": "1"})
	m.write(bootFile, cloudConfig(t, e.userData())[bootFile])
	m.write("links", fmt.Sprint(at(e.resources()["Links"], "Value")))
	m.add("underlay", `[ "$*" != "aws read /underlay/prod/genesis-1-links" ] ||
	cat "$UNDERLAY_ROOT/links"
`+fakeProgram)
	return m
}

func (m machine) settings() config.Config {
	m.t.Helper()
	conf, err := config.Load(config.LoadOptions{File: filepath.Join(m.dir, settingsFile)})
	if err != nil {
		m.t.Fatalf("%v\n%s", err, m.read(settingsFile))
	}
	return conf
}

// The script starts no peer without the operator's settings. It makes the stack roll back once, and
// only for invalid settings.
func TestBootWaitsForOwnSettings(t *testing.T) {
	e := evaluate(t, readTemplate(t, "cluster.yaml"), map[string]string{"SettingsVersion": "3"})
	for code, failures := range map[string]int{"1": 0, "2": 1} {
		m := machineOf(t, e)
		m.write("etc/underlay/own.earlier/token", "")
		m.add("underlay", fakeProgram+`
[ "$2" = apply-settings ] || exit 0
[ "$(grep -c apply-settings "$LOG")" -gt 2 ] || exit `+code+`
echo "log.level: debug" >>"$5"`)
		commands := m.mustBoot()
		const apply = "underlay aws apply-settings prod 3 "
		inOrder(t, commands, apply, apply, apply, "chown -R underlay", "systemctl restart")
		for _, resource := range []string{"SlotB", "Formed"} {
			if got := strings.Count(commands, "aws fail prod "+resource); got != failures {
				t.Errorf("exit code %s: got %d failures of %s, want %d", code, got, resource, failures)
			}
		}
		dirs, _ := filepath.Glob(filepath.Join(m.dir, "etc/underlay/own.*"))
		if m.settings().Log.Level != "debug" || len(dirs) != 1 || strings.HasSuffix(dirs[0], "earlier") {
			t.Errorf("got the directories %v and the settings\n%s", dirs, m.read(settingsFile))
		}
	}
}

func TestSettingsVersion(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	allowed := regexp.MustCompile("^(" + tmpl.Parameters["SettingsVersion"].AllowedPattern + ")$")
	for version, want := range map[string]bool{"none": true, "12": true, "": false, "1;x": false} {
		if allowed.MatchString(version) != want {
			t.Errorf("%q: got it accepted: %t", version, !want)
		}
	}
	first := evaluate(t, tmpl, map[string]string{"SettingsVersion": "1"})
	if got := changed(first, evaluate(t, tmpl, map[string]string{"SettingsVersion": "2"})); !equal(got,
		"[Machine]") {
		t.Errorf("another version changes %v, want only Machine", got)
	}
	for name, want := range map[string]bool{"settings": true, "settings/token": true, "other": false} {
		arn := "arn:<AWS::Partition>:ssm:<AWS::Region>:<AWS::AccountId>:parameter/underlay/" +
			"<AWS::StackName>/" + name
		if first.allows("ssm:GetParameter", arn) != want || first.allows("ssm:PutParameter", arn) {
			t.Errorf("%s: want it readable: %t, and never writable", name, want)
		}
	}
}

// openStack returns the settings of a stack that does not exist yet.
func openStack(t *testing.T, store *testkit.ParameterStore) ownsettings.Stack {
	t.Helper()
	startRecorder(t)
	ssm := httptest.NewServer(store)
	stacks := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<ErrorResponse><Error><Code>ValidationError</Code><Message>Stack with id prod "+
			"does not exist</Message></Error></ErrorResponse>", http.StatusBadRequest)
	}))
	t.Cleanup(ssm.Close)
	t.Cleanup(stacks.Close)
	t.Setenv("AWS_ENDPOINT_URL_SSM", ssm.URL)
	t.Setenv("AWS_ENDPOINT_URL_CLOUDFORMATION", stacks.URL)
	cloud, err := aws.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return ownsettings.Stack{Cloud: cloud, Name: "prod", Warn: func(any) {},
		Inspect: func(config.Config) error { return nil }}
}

// The check without a machine must know each setting that the script writes. Otherwise a conflict
// would show only when a machine boots.
func TestStackSettingsAreReserved(t *testing.T) {
	m := machineOf(t, evaluate(t, readTemplate(t, "cluster.yaml"), map[string]string{
		"BackupTo": "s3://saved/prod", "GatewayName": "ipfs.example.org"}))
	m.mustBoot()
	stack := openStack(t, new(testkit.ParameterStore))
	_, err := stack.Save(t.Context(), filepath.Join(m.dir, settingsFile))
	conf := m.settings()
	shared := []string{"gateway.trusted_proxies", "gateway.hosts", "gateway.public_url",
		"s3.public_url", "cluster.tags", "backup.to"}
	for _, s := range config.Settings() {
		refused := regexp.MustCompile(`(?m)^` + s.Path + `: .*the stack's`).MatchString(fmt.Sprint(err))
		if conf.Source(s.Path) != "default" && refused == slices.Contains(shared, s.Path) {
			t.Errorf("%s: got it reserved: %t", s.Path, refused)
		}
	}
}

// The manual's example must work with the settings that the script writes.
func TestCloudflareExample(t *testing.T) {
	_, section, _ := strings.Cut(source(t, "docs/operate/aws.md"), "### Cloudflare in front")
	_, example, _ := strings.Cut(section, "```yaml\n")
	example, _, _ = strings.Cut(example, "   ```")
	var store testkit.ParameterStore
	parameter := regexp.MustCompile(`--name /underlay/\$\{CLUSTER:\?\}(\S+)`)
	for _, put := range parameter.FindAllStringSubmatch(section, -1) {
		store.Put("/underlay/prod"+put[1], "value of "+put[1])
	}
	m := machineOf(t, evaluate(t, readTemplate(t, "cluster.yaml"), map[string]string{
		"GatewayName": "ipfs.example.org", "CertificateArn": "arn:certificate"}))
	m.mustBoot()
	m.write("own.yaml", example)
	stack := openStack(t, &store)
	version, err := stack.Save(t.Context(), filepath.Join(m.dir, "own.yaml"))
	if err == nil {
		err = stack.Apply(t.Context(), fmt.Sprint(version), filepath.Join(m.dir, settingsFile), m.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	conf := m.settings()
	g := conf.Gateway
	token, _ := os.ReadFile(g.CloudflareTokenFile)
	secret, _ := conf.Access.OIDC.ReadClientSecret()
	if !slices.Contains(g.TrustedProxies, "10.0.0.0/8") || g.SitesDomain == "" ||
		!slices.Contains(g.TrustedProxies, "cloudflare") || conf.S3.Domain == "" ||
		string(token) != "value of /settings/cloudflare-token" || secret == "" {
		t.Errorf("got the settings\n%s", m.read(settingsFile))
	}
	checkSettings(t, m, false)
}
