package itest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// The examples for stock clients in docs/clients work through the balancer.
func TestClientExamples(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "ipfs: {Experimental: {FilestoreEnabled: true}}\n"))
	examples := filepath.Join(root(), "docs", "clients")
	packages := testkit.NPMInstall(t, examples, "kubo-rpc-client.mjs",
		"ipfs-http-client.mjs", "ipfs-cluster.mjs")
	for _, b := range []*Peer{c.Endpoint, c.Balance()} {
		t.Run(b.Name, func(t *testing.T) { runExamples(t, c, b, examples, packages) })
	}
	testItemErrors(t, c, packages)
}

// runExamples runs all examples through the balancer b. packages has those in JavaScript.
func runExamples(t *testing.T, c *Cluster, b *Peer, examples, packages string) {
	t.Run("ipfs command line", func(t *testing.T) {
		cmd := exec.Command(filepath.Join(examples, "ipfs.sh"), Multiaddr(b.API))
		cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(Kubo(t))+":"+os.Getenv("PATH"),
			"IPFS_PATH="+t.TempDir())
		checkExample(t, c, cmd, "hello from the command line")
	})
	t.Run("Go", func(t *testing.T) {
		cmd := exec.Command("go", "run", "./go", b.API)
		cmd.Dir = examples
		checkExample(t, c, cmd, "hello from Go")
	})
	for _, client := range []string{"kubo-rpc-client", "ipfs-http-client", "ipfs-cluster"} {
		t.Run(client, func(t *testing.T) {
			cmd := exec.Command("node", client+".mjs", b.API)
			cmd.Dir = packages
			checkExample(t, c, cmd, "hello from "+client)
		})
	}
}

// checkExample runs an example. It must show a pin, its content and the unpin, and leave no pin.
func checkExample(t *testing.T, c *Cluster, cmd *exec.Cmd, content string) {
	t.Helper()
	var faults bytes.Buffer
	cmd.Stderr = &faults
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, &faults)
	}
	shown := regexp.MustCompile(`(?m)^(bafk\w+).* recursive.*\n` + content +
		`\nunpinned (bafk\w+)`).FindStringSubmatch(string(out))
	if shown == nil || shown[1] != shown[2] {
		t.Fatalf("the example prints no pin, %q and unpin:\n%s", content, out)
	}
	for _, p := range c.Peers {
		if pins, err := p.RPC("pin/ls", "type=recursive"); err != nil ||
			strings.Contains(pins, shown[1]) {
			t.Errorf("pins on %s after the example: %s, %v, want none of it", p.Name, pins, err)
		}
	}
}
