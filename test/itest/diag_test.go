package itest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// unpackReport returns the files of a diagnostic report by name.
func unpackReport(t *testing.T, file string) map[string]string {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	zipped, err := gzip.NewReader(bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for archive := tar.NewReader(zipped); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(header.Name, ".pprof") {
			if content, err = gunzip(content); err != nil {
				t.Fatal(err)
			}
		}
		files[filepath.Base(header.Name)] = string(content)
	}
}

// privateKeys returns the private keys in a peer's data directory.
func (p *Peer) privateKeys(t *testing.T) (keys []string) {
	t.Helper()
	pattern := regexp.MustCompile(`(?i)"(?:private_?key|privkey)"\s*:\s*"([^"]+)"`)
	for _, file := range []string{"data/ipfs/config", "data/cluster/identity.json"} {
		raw := testkit.ReadFile(t, filepath.Join(p.dir, file))
		found := pattern.FindSubmatch(raw)
		if found == nil {
			t.Fatalf("%s has no private key", file)
		}
		keys = append(keys, string(found[1]))
	}
	return keys
}

// A diagnostic report has all its parts and no secrets, with and without a leader. Only
// administrators get it.
func TestAReportOnAPeer(t *testing.T) {
	t.Parallel()
	const key, auth = "key-of-a-remote-service", "secret-of-a-kubo-user"
	const bucketSecret = "secret-of-the-backup-bucket"
	c := startWithAdmin(t, "ipfs: {API.Authorizations: {ann: {AuthSecret: 'bearer:"+auth+
		"', AllowedPaths: [/api/v0/id]}}}\n"+
		"backup: {to: 's3://b/p', every: 0s, s3_key: k, s3_secret: "+bucketSecret+"}\n")
	p := c.Peers[0]
	token := mustToken(t, p, `"read"`)
	c.must(p.RPC("pin/remote/service/add", "arg=remote", "arg=https://remote.example", "arg="+key))
	raw := testkit.ReadFile(t, filepath.Join(p.dir, "underlay.yaml"))
	secret := regexp.MustCompile(`[0-9a-f]{64}`).FindString(string(raw))
	secrets := append(p.privateKeys(t), adminToken, key, auth, token, secret, bucketSecret)
	if slices.Contains(secrets, "") {
		t.Fatalf("the test has not found all secrets: %q", secrets)
	}
	u := newUser(t)
	u.env = append(u.env, "UNDERLAY_API="+p.API, "UNDERLAY_TOKEN="+adminToken)
	check := func(name string, parts map[string]string) {
		t.Helper()
		u.must("diag", "--cpu=100ms", name)
		files := unpackReport(t, filepath.Join(u.dir, name))
		for part, want := range parts {
			if !strings.Contains(files[part], want) {
				t.Errorf("%s: %s does not contain %q: %.400s", name, part, want, files[part])
			}
		}
		for part, content := range files {
			for _, s := range secrets {
				if strings.Contains(content, s) {
					t.Errorf("%s: %s contains the secret %q", name, part, s)
				}
			}
		}
		if t.Failed() {
			t.Logf("faults.txt of %s: %s", name, files["faults.txt"])
		}
	}
	always := map[string]string{
		"version.txt": "underlay ", "settings.yaml": "admin_token: ", "goroutines.txt": "goroutine ",
		"log.txt":    "the cluster has a leader",
		"heap.pprof": "inuse_space", "cpu.pprof": "samples", "limits.txt": "Max open files",
		"disk.txt":       "ipfs/packs",
		"consensus.json": `"term"`, "faults.txt": "",
	}
	if runtime.GOOS != "linux" { // the other limits come from /proc
		always["limits.txt"] = "GOMAXPROCS"
	}
	with := map[string]string{"peers.json": c.Peers[2].ID, "kubo-config.json": "remote.example",
		"health.json": ""}
	for part, want := range always {
		with[part] = want
	}
	check("with.tar.gz", with)
	if page, err := p.Do(http.MethodGet, p.API+"/ui/admin/settings"); err != nil ||
		strings.Contains(string(page), bucketSecret) || contains(string(page), "s3://b/p") != nil {
		t.Errorf("the console's settings: %v, want backup.to and not its secret: %s", err, page)
	}
	if out := u.run("", "--token", token, "diag", "denied.tar.gz"); out.code != 5 {
		t.Errorf("diag with the scope read: %+v, want code 5", out)
	}
	for path, want := range map[string]int{"/debug/pprof/heap": 200, "/debug/pprof/": 200,
		"/debug/pprof/cmdline": 404, "/debug/diag?cpu=2h": 400} {
		if got, err := p.Try(http.MethodGet, path, adminToken); err != nil || got != want {
			t.Errorf("%s for an administrator: status %d, %v, want %d", path, got, err, want)
		}
		if got, err := p.Try(http.MethodGet, path, token); err != nil || got != http.StatusForbidden {
			t.Errorf("%s with the scope read: status %d, %v, want 403", path, got, err)
		}
	}
	c.KillAll(c.Peers[1:]...)
	awaitNoLeader(t, p)
	check("without.tar.gz", always)
	for _, q := range c.Peers[1:] {
		c.Restart(q)
	}
	c.AwaitReady(c.Peers...)
}
