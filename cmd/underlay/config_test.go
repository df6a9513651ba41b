package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/runfile"
	"github.com/underlay/underlay/test/testkit"
)

// "underlay config" reports the faults that would stop a peer, and never prints a secret.
func TestConfigChecksFiles(t *testing.T) {
	dir, secret := t.TempDir(), string(config.NewSecret())
	for name, text := range map[string]string{"empty": "", "short": "abc", "good": secret,
		"latin1": "caf\xe9"} {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	lookup := func(name string) (string, bool) {
		return map[string]string{"HOME": dir}[name], name == "HOME"
	}
	for _, c := range []struct {
		args string
		code int
		want string // on standard error; empty: nothing
	}{
		{"--cluster-secret-file ~/good", 0, ""},
		{"--cluster-secret-file ~/missing", 0, "warning: cluster.secret_file"},
		{"--cluster-secret-file ~/empty", 2, "has 0"},
		{"--cluster-secret-file ~/short", 2, "has 3"},
		{"--cluster-secret-file " + secret, 2, "looks like the secret itself"},
		{"--api-admin-token-file " + secret, 2, "looks like the secret itself"},
		{"--api-metrics-token-file ~/short", 2, "api.metrics_token_file"},
		{"--api-tls-cert ~/short --api-tls-key ~/short", 2, "certificate"},
		{"--gateway-purge-url https://cdn.example --gateway-purge-token-file ~/good", 0, ""},
		{"--gateway-purge-url https://cdn.example --gateway-purge-token-file ~/no", 0, "purges fail"},
		{"--gateway-landing-page ~/short --gateway-robots-file ~/empty --gateway-denylist-dir ~", 0, ""},
		{"--gateway-landing-page ~/latin1", 2, "gateway.landing_page"},
		{"--api-listen 0.0.0.0:1", 0, "warning: api.listen"},
		{"--api-listen 0.0.0.0:1 --api-admin-token-file ~/good", 0, ""},
	} {
		var out, errs bytes.Buffer
		code := run(t.Context(), strings.Fields("config "+c.args), environment{stdout: &out,
			stderr: &errs, lookup: lookup})
		if got := errs.String(); code != c.code || !strings.Contains(got, c.want) ||
			c.want == "" && got != "" || strings.Contains(out.String()+got, secret) {
			t.Errorf("%s: exit code %d, %q, want %d, %q and no secret", c.args, code, got, c.code, c.want)
		}
	}
}

// The table comes from the settings, so that a new one that names a file needs a check too.
func TestConfigWarnsOfEveryMissingFile(t *testing.T) {
	dir := t.TempDir()
	cert, key, missing := dir+"/cert", dir+"/key", dir+"/missing"
	writeCertificate(t, cert, key, 1)
	namesFile := regexp.MustCompile(`_file$|\..*_dir$|landing_page$|tls_(cert|key|client_ca)$`)
	warning := regexp.MustCompile("warning: .*" + regexp.QuoteMeta(missing))
	for _, s := range config.Settings() {
		if !namesFile.MatchString(s.Path) {
			continue
		}
		args := []string{"config", "--api-tls-cert", cert, "--api-tls-key", key,
			"--" + strings.NewReplacer(".", "-", "_", "-").Replace(s.Path), missing}
		var out, errs bytes.Buffer
		run(t.Context(), args, environment{stdout: &out, stderr: &errs,
			lookup: func(name string) (string, bool) { return dir, name == "HOME" }})
		if !warning.Match(errs.Bytes()) {
			t.Errorf("%s: got %q, want a warning about the missing file", s.Path, &errs)
		}
	}
}

func TestConfigFormats(t *testing.T) {
	secret := string(config.NewSecret())
	printed := func(flags ...string) string {
		var out bytes.Buffer
		run(t.Context(), append([]string{"config", "--name=007", "--cluster-secret", secret}, flags...),
			environment{stdout: &out, stderr: io.Discard,
				lookup: func(name string) (string, bool) { return "/home", name == "HOME" }})
		return out.String()
	}
	var got struct {
		Name    string
		Cluster struct{ Voters int }
	}
	text := printed("--format=json")
	if err := json.Unmarshal([]byte(text), &got); err != nil || got.Name != "007" ||
		got.Cluster.Voters != 5 || strings.Contains(text, secret) {
		t.Errorf("got %+v, %v from %s", got, err, text)
	}
	if got := printed("--json"); got != text {
		t.Errorf("--json prints %s, want %s", got, text)
	}
	if printed("--format=xml")+printed("--json", "--format=yaml") != "" {
		t.Error("an unknown format, or two formats at once, are accepted")
	}
}

// "underlay config" does not pass the defaults off as the settings of a running peer.
func TestConfigBesideARunningPeer(t *testing.T) {
	home := t.TempDir()
	lookup := func(name string) (string, bool) {
		return map[string]string{"HOME": home}[name], name == "HOME"
	}
	expect := func(warning string, args ...string) string {
		t.Helper()
		var out, errs bytes.Buffer
		code := run(t.Context(), args, environment{stdout: &out, stderr: &errs, lookup: lookup})
		if got := errs.String(); code != 0 || !strings.Contains(got, warning) ||
			warning == "" && got != "" {
			t.Errorf("%s: exit code %d, %q, want %q", args, code, got, warning)
		}
		return out.String()
	}
	alone := expect("no settings file", "config")
	file := filepath.Join(home, "peer.yaml")
	testkit.Must(t, os.WriteFile(file, []byte("name: a"), 0o600))
	entry, err := runfile.Announce(runfile.Dirs(lookup)[0],
		runfile.Peer{Name: "a", API: "http://127.0.0.1:1", ConfigFile: file})
	testkit.Must(t, err)
	defer entry.Close()
	if expect("--config "+file, "config", "--format=yaml") != alone {
		t.Error("a running peer changes the standard output")
	}
	expect("", "config", "--config", file)
}
