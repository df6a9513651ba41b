package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

const (
	ownParameter = "/underlay/prod/settings"
	ownSecret    = "a-secret-that-no-message-may-show-0123456789"
	// stackSettings are like those of aws-boot, for the parameters in describedStack.
	stackSettings = `name: prod-a
data_dir: /var/lib/underlay
gateway:
  trusted_proxies: [10.0.0.0/8]
  hosts: {ipfs.example.org: subdomain}
  public_url: http://ipfs.example.org
s3: {listen: "127.0.0.1:9098"}
cluster: {tags: {zone: eu-central-1a}}
backup: {to: "s3://saved/prod"}
`
	describedStack = `<DescribeStacksResponse><DescribeStacksResult><Stacks><member><Parameters>
<member><ParameterKey>GatewayName</ParameterKey>
  <ParameterValue>ipfs.example.org</ParameterValue></member>
<member><ParameterKey>GatewayKind</ParameterKey>
  <ParameterValue>subdomain</ParameterValue></member>
<member><ParameterKey>BackupTo</ParameterKey>
  <ParameterValue>s3://saved/prod</ParameterValue></member>
<member><ParameterKey>KeyArn</ParameterKey>
  <ParameterValue>arn:key</ParameterValue></member>
</Parameters></member></Stacks></DescribeStacksResult></DescribeStacksResponse>`
)

// account is an AWS account with the stack prod.
type account struct {
	t *testing.T
	testkit.ParameterStore
}

func openAccount(t *testing.T) *account {
	a := &account{t: t}
	ssm := httptest.NewServer(a)
	stacks := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("StackName") == "prod" {
			fmt.Fprint(w, describedStack)
			return
		}
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, "<ErrorResponse><Error><Code>ValidationError</Code><Message>Stack with id %s "+
			"does not exist</Message></Error></ErrorResponse>", r.FormValue("StackName"))
	}))
	t.Cleanup(ssm.Close)
	t.Cleanup(stacks.Close)
	for name, value := range map[string]string{"AWS_ENDPOINT_URL_SSM": ssm.URL,
		"AWS_ENDPOINT_URL": stacks.URL, "AWS_EC2_METADATA_SERVICE_ENDPOINT": stacks.URL,
		"AWS_REGION": "eu-central-1", "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull} {
		t.Setenv(name, value)
	}
	a.Put(ownParameter+"/token", ownSecret)
	a.Put(ownParameter+"/blank", " ")
	return a
}

func (a *account) file(content string) string {
	file := filepath.Join(a.t.TempDir(), "own.yaml")
	testkit.Must(a.t, os.WriteFile(file, []byte(content), 0o644))
	return file
}

// expect runs a subcommand of aws, and checks its exit code and a part of its output.
func (a *account) expect(code int, part string, args ...string) {
	a.t.Helper()
	var out bytes.Buffer
	got := run(a.t.Context(), append([]string{"aws"}, args...),
		environment{lookup: os.LookupEnv, stdout: &out, stderr: &out})
	if got != code || !strings.Contains(out.String(), part) ||
		strings.Contains(out.String(), ownSecret) {
		a.t.Errorf("%s: got exit code %d and %q, want %d and %q without the secret", args[0], got, &out,
			code, part)
	}
}

func TestOwnSettingsExtendThoseOfTheStack(t *testing.T) {
	a := openAccount(t)
	a.expect(0, "1\n", "save-settings", "prod", a.file(`# above the size of a standard parameter`+
		strings.Repeat(".", 4<<10)+`
gateway:
  trusted_proxies: [cloudflare]
  hosts: {ipfs.example.org: {kind: subdomain, dnslink: false}, raw.example.org: trustless}
  public_url: https://cdn.example.org
  purge_url: https://user:`+ownSecret+`@cdn.example.org/purge
  purge_token_file: ssm:token
  denylists: ["https://user:`+ownSecret+`@lists.example.org/a.deny"]
backup: {s3_key: id, s3_secret: `+ownSecret+`, every: 2h}
storage: {cold: "s3://cold/prod", s3_key: id, s3_secret: `+ownSecret+`}
cluster.tags: {rack: one}
ipfs: {Pubsub.Enabled: true}
`))
	if p := a.Versions(ownParameter)[0]; p.Type != "SecureString" || p.KeyID != "arn:key" {
		t.Errorf("got a %s with the key %q, want a SecureString with the stack's key", p.Type, p.KeyID)
	}
	a.expect(0, "2\n", "save-settings", "prod", a.file("log.level: debug")) // the stack names 1
	file := a.file(stackSettings)
	a.expect(0, "", "apply-settings", "prod", "1", file, t.TempDir())
	c, err := config.Load(config.LoadOptions{File: file})
	testkit.Must(t, err)
	g := c.Gateway
	token, _ := os.ReadFile(g.PurgeTokenFile)
	got := []any{c.Name, c.Log.Level, g.TrustedProxies, len(g.Hosts),
		*g.Hosts["ipfs.example.org"].DNSLink, g.PublicURL, string(token), string(c.Backup.S3Secret),
		c.Backup.To, c.Backup.Every, c.Cluster.Tags, c.IPFS["Pubsub"],
		strings.Count(string(g.PurgeURL)+string(g.Denylists[0]), ownSecret)}
	want := "[prod-a info [10.0.0.0/8 cloudflare] 2 false https://cdn.example.org " + ownSecret + " " +
		ownSecret + " s3://saved/prod 2h0m0s map[rack:one zone:eu-central-1a] map[Enabled:true] 2]"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
	if s := c.Storage; s.Cold != "s3://cold/prod" || s.S3Secret != ownSecret {
		t.Errorf("the place of the cold packs has not arrived: %+v", s)
	}
	for _, private := range []string{file, g.PurgeTokenFile} {
		if info, err := os.Stat(private); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: got %v, %v, want mode 0600", private, info, err)
		}
	}
}

// Each fault is found before the settings are stored, and also if somebody else has stored them.
func TestOwnSettingsAreRefused(t *testing.T) {
	const purge = "gateway.purge_url: https://cdn.example.org\ngateway.purge_token_file: "
	const oidc = "access.oidc: {issuer: 'https://id.example.org', client_id: c, " +
		"client_secret_file: 'ssm:token', groups: "
	a := openAccount(t)
	for text, complaint := range map[string]string{
		"gateway.public_uri: x":                         "public_uri: unknown setting",
		"gateway:\n\tpinned_only: true":                 "line 2",
		"gateway.trusted_proxies: [nobody]":             "gateway.trusted_proxies",
		"gateway: {listen: '0.0.0.0:80'}":               "gateway.listen: is fixed by the stack",
		"data_dir: /srv":                                "data_dir: is fixed by the stack",
		"cluster.replication_min: 2":                    "parameter Copies",
		"api.admin_token: " + ownSecret:                 "parameter AdminTokenParameter",
		"ipfs: {Addresses.Swarm: [/ip4/0.0.0.0/tcp/1]}": "ipfs.Addresses.Swarm: is fixed",
		"ipfs: {Addresses: {Swarm: []}}":                "ipfs.Addresses.Swarm: is fixed",
		"ipfs: {addresses: {swarm: []}}":                "ipfs.",
		"ipfs: {Pubsub.Enabled: 3}":                     "ipfs.Pubsub.Enabled",
		"backup.to: s3://other/prod":                    "backup.to: has another value",
		"cluster.tags: {zone: mine}":                    "cluster.tags.zone: has another value",
		"gateway.hosts: {ipfs.example.org: trustless}":  "ipfs.example.org: has another value",
		"gateway.purge_token_file: ssm:token":           "needs gateway.purge_url",
		"gateway.landing_page: /srv/index.html":         "must be ssm:NAME",
		purge + "ssm:../secret":                         "must be ssm:NAME",
		purge + ownSecret:                               "looks like the secret itself",
		purge + "ssm:absent":                            ownParameter + "/absent does not exist",
		purge + "ssm:blank":                             "is blank",
		oidc + "{staff: everything}}":                   "access.oidc.groups",
	} {
		before := a.Versions(ownParameter)
		a.expect(2, complaint, "save-settings", "prod", a.file(text))
		if !slices.Equal(a.Versions(ownParameter), before) {
			t.Errorf("%s: got it stored", text)
		}
		version := fmt.Sprint(a.Put(ownParameter, text))
		a.expect(2, complaint, "check-settings", "prod", version)
		file := a.file(stackSettings)
		a.expect(2, complaint, "apply-settings", "prod", version, file, t.TempDir())
		if after, _ := os.ReadFile(file); string(after) != stackSettings {
			t.Errorf("%s: got the machine's settings changed to %s", text, after)
		}
	}
	a.expect(2, "is empty", "save-settings", "prod", a.file(""))
	a.expect(2, "at most 8192", "save-settings", "prod", a.file(strings.Repeat("#", 8<<10+1)))
	a.expect(2, "has no version 99", "check-settings", "prod", "99")
	a.expect(2, "must be a number", "check-settings", "prod", "latest")
	a.expect(0, "no stack new", "save-settings", "new", a.file("log.level: debug"))
}

// A refusal by AWS is neither an absence of settings nor the operator's mistake.
func TestOwnSettingsAreUnreadable(t *testing.T) {
	a := openAccount(t)
	denying := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"__type":"AccessDeniedException","Message":"no policy allows it"}`,
			http.StatusBadRequest)
	}))
	defer denying.Close()
	t.Setenv("AWS_ENDPOINT_URL_SSM", denying.URL)
	a.expect(1, ownParameter+":1: AccessDeniedException (400): no policy allows it",
		"apply-settings", "prod", "1", a.file(stackSettings), t.TempDir())
}
