package itest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// daemon runs `underlay daemon` until it ends by itself, and returns its exit code and output.
func daemon(t *testing.T, flags ...string) (int, string) {
	t.Helper()
	cmd := exec.Command(Underlay(t), append([]string{"daemon"}, flags...)...)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	timer := time.AfterFunc(30*time.Second, func() { _ = cmd.Process.Kill() })
	defer timer.Stop()
	_ = cmd.Wait() // returns only the exit code
	return cmd.ProcessState.ExitCode(), out.String()
}

// flagsFor returns flags for a single peer on free ports.
func flagsFor(t *testing.T, dir string) []string {
	base := portsFor(t, 1)
	port := func(offset int) string { return localAddr(base + offset) }
	return []string{
		"--data-dir", dir, "--public-network=false", "--gateway-listen", port(80),
		"--api-listen", port(95),
		"--api-rest-listen", port(94), "--psa-listen", port(97), "--cluster-listen", port(96), "--ipfs",
		`Addresses.Swarm=["/ip4/127.0.0.1/tcp/` + strconv.Itoa(base+1) + `"]`,
	}
}

// A peer that cannot start ends with a message about the reason.
func testBadStarts(t *testing.T, c *Cluster) {
	taken := strings.TrimPrefix(c.Peers[0].Gateway, "http://")
	unwritable := filepath.Join(t.TempDir(), "file", "dir")
	testkit.WriteFile(t, filepath.Dir(unwritable), "in the way")
	settings := testkit.TempFile(t, "underlay.yaml",
		"gateway:\n  lisen: 127.0.0.1:0\ncluster:\n  secret: "+
			"abc\nipfs:\n  Pubsub:\n    Enable: true\n")
	inUse := filepath.Join(c.Peers[0].dir, "data")
	fresh := filepath.Join(t.TempDir(), "fresh")
	kubo := testkit.TempTree(t, map[string]string{"ipfs/config": "{}"})
	for _, r := range []struct {
		name  string
		flags []string
		code  int
		says  []string
	}{
		{"port in use", append(flagsFor(t, fresh), "--gateway-listen", taken), 1,
			[]string{"gateway.listen", taken, "address already in use"}},
		{"unwritable directory", flagsFor(t, unwritable), 1, []string{unwritable, "not a directory"}},
		{"directory in use", flagsFor(t, inUse), 1, []string{inUse, "in use by another process"}},
		{"kubo's volume", flagsFor(t, kubo), 1, []string{"underlay adopt " + kubo}},
		{"several invalid settings", []string{"--config", settings}, 2,
			[]string{"lisen", "cluster.secret", "ipfs.Pubsub.Enable", "line"}},
		{"no such settings file", []string{"--config", settings + ".absent"}, 2,
			[]string{settings + ".absent"}},
		{"unknown flag", []string{"--gateway-lisen", "x"}, 2, []string{"gateway-lisen"}},
		{"wrong secret", append(flagsFor(t, fresh), "--cluster-secret", strings.Repeat("ab", 32),
			"--cluster-peers", c.clusterAddr(0)), 1, []string{c.clusterAddr(0), "secrets differ"}},
	} {
		code, out := daemon(t, r.flags...)
		if code != r.code {
			t.Errorf("%s: exit code %d, want %d", r.name, code, r.code)
		}
		for _, text := range r.says {
			if !strings.Contains(out, text) {
				t.Errorf("%s: the output does not mention %q:\n%s", r.name, text, out)
			}
		}
		if strings.Contains(out, "goroutine ") {
			t.Errorf("%s: the output has a stack trace:\n%s", r.name, out)
		}
		if r.name == "port in use" {
			if _, err := os.Stat(fresh); !os.IsNotExist(err) {
				t.Errorf("%s: the peer has created its data directory: %v", r.name, err)
			}
		}
	}
	c.AwaitReady(c.Peers...) // the running cluster is not affected
	if members, err := c.Peers[0].Do("GET", "/peers"); err != nil ||
		strings.Count(string(members), `"peername"`) != 3 {
		t.Errorf("members of the running cluster: %v, want 3\n%s", err, members)
	}
}
