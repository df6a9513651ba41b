package itest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// All machines are lost, and one new peer is there. It takes the compressed backup of a cluster
// with two copies, and the next peer gets the second copy.
func TestRestoreIntoFewerPeersThanCopies(t *testing.T) {
	t.Parallel()
	fresh := newCluster(t)
	old := Start(t, "--peers=2", "--copies=2", "--config",
		settingsFile(t, "cluster: {secret_file: "+filepath.Join(fresh.Dir, "secret")+"}"))
	content := []byte("two copies")
	cid := old.Peers[0].mustAdd(t, content, "")
	old.must(old.Peers[0].RPC("key/gen", "sealed with the secret"))
	file := filepath.Join(t.TempDir(), "state.zst")
	if out, err := underlay(t, "backup", "--state-only", "--api", old.Peers[0].API, file); err != nil {
		t.Fatalf("backup: %v: %s", err, out)
	}
	if saved, err := os.ReadFile(file); err != nil || !strings.HasPrefix(string(saved), "(\xb5/\xfd") {
		t.Errorf("the file is not compressed with zstd, %v", err)
	}

	t.Cleanup(fresh.close)
	first := fresh.prepare("first")
	fresh.RestartReady(first)
	first.mustAdd(t, content, "pin=false")
	if out, err := underlay(t, "restore", "--api", first.API, file); err != nil {
		t.Fatalf("restore: %v: %s", err, out)
	}
	fresh.awaitCopies(1, kinds{"restored": cid})
	fresh.RestartReady(fresh.prepare("second", 0))
	fresh.awaitCopies(2, kinds{"restored": cid})
}
