package itest

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A large directory added with the stock client through one peer is served byte by byte by the
// other gateways. The stock client of IPFS Cluster shows it as pinned on all peers.
func testTreeThroughStockClients(t *testing.T, c *Cluster) {
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	tree := filepath.Join(strings.TrimSpace(string(goroot)), "src", "net")
	root := lastLine(IPFS(t, "--api", Multiaddr(c.Peers[1].API), "add", "-r", "-Q", tree))
	c.Acked(root)

	files := 0
	err = filepath.WalkDir(tree, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		want, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(tree, path)
		if err != nil {
			return err
		}
		for _, p := range []*Peer{c.Peers[0], c.Peers[2]} {
			got, err := p.Fetch("/ipfs/" + root + "/" + filepath.ToSlash(name))
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s through %s: %d bytes, %v, want %d", name, p.Name, len(got), err, len(want))
			}
		}
		files++
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files < 400 {
		t.Fatalf("the test directory has %d files, want at least 400", files)
	}
	t.Logf("%d files compared on two gateways", files)

	for _, p := range c.Peers {
		Eventually(t, 30*time.Second, func() error { return p.PinnedOn(root, len(c.Peers)) })
		if got := Ctl(t, "--host", Multiaddr(p.REST), "peers", "ls"); strings.Count(got,
			"Sees 2 other peers") != len(c.Peers) {
			t.Errorf("peers ls on %s: %s, want three peers that see each other", p.Name, got)
		}
		status := Ctl(t, "--host", Multiaddr(p.REST), "status", root)
		if strings.Count(status, ": PINNED") != len(c.Peers) {
			t.Errorf("ipfs-cluster-ctl status on %s, want pinned on %d peers:\n%s", p.Name,
				len(c.Peers), status)
		}
	}
	listing, err := c.Peers[2].Fetch("/ipfs/" + root + "/http/")
	if err != nil || !bytes.Contains(listing, []byte("server.go")) {
		t.Errorf("listing of a subdirectory: %v, want server.go\n%.300s", err, listing)
	}
	target := filepath.Join(t.TempDir(), "got")
	IPFS(t, "--api", Multiaddr(c.Peers[0].API), "get", "-o", target, root+"/http")
	if out, err := exec.Command("diff", "-r", target, tree+"/http").CombinedOutput(); err != nil {
		t.Errorf("ipfs get through another peer: %v: %.500s", err, out)
	}
}

func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return lines[len(lines)-1]
}
