package itest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// TestGatewayLeftAlone requests much more content from a gateway than fits into its storage, while
// files are pinned and unpinned there. Without any explicit garbage collection, no request fails,
// pins stay complete and the blocks stay within the limit. In fault mode the storage is a disk of 2
// GiB, and visitors request 20 GiB.
func TestGatewayLeftAlone(t *testing.T) {
	t.Parallel()
	const most = 100 << 20 // bytes
	file := testkit.Scaled(8, 32) << 20
	dir := t.TempDir()
	if testkit.FaultMode() {
		needDisks(t)
		newDisk(t, filepath.Join(dir, "peer3.image"), filepath.Join(dir, "peer3", "data"), 2<<30)
	}
	c := Start(t, "--dir", dir)
	provider, gateway := c.Peers[0], c.Peers[2]
	if !testkit.FaultMode() {
		c.Stop(gateway)
		gateway.env = append(gateway.env, fmt.Sprintf("UNDERLAY_STORAGE_MAX=%dB", most))
		c.RestartReady(gateway)
	}
	pinned := make(map[string][]byte)
	var order []string
	began := time.Now()
	rounds := testkit.Scaled(128<<20, 20<<30) / file
	for n := range rounds {
		visited := testkit.Noise(uint64(n), file)
		cid, err := provider.Add(visited, "pin=false&cid-version=1")
		if err != nil {
			t.Fatalf("round %d: %v", n, err)
		}
		if got, err := gateway.Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, visited) {
			t.Fatalf("round %d: the gateway sent %d bytes of %d: %v", n, len(got), file, err)
		}
		own := testkit.Noise(uint64(10_000+n), testkit.Scaled(1, 5)<<20)
		if cid, err = gateway.Add(own, "cid-version=1"); err != nil {
			t.Fatalf("round %d: %v", n, err)
		}
		pinned[cid], order = own, append(order, cid)
		if len(order) > testkit.Scaled(5, 10) {
			if _, err := gateway.RPC("pin/rm", order[0]); err != nil {
				t.Fatalf("round %d: %v", n, err)
			}
			delete(pinned, order[0])
			order = order[1:]
		}
		if used := sizeOf(t, filepath.Join(gateway.dir, "data", "ipfs", "packs")); !testkit.FaultMode() &&
			used > most {
			t.Fatalf("round %d: the blocks take %d MiB, want at most %d", n, used>>20, most>>20)
		}
		if n%32 == 31 { // the provider's storage is not tested
			c.must(provider.NodeRPC("repo/gc"))
		}
	}
	t.Logf("%d MiB requested in %s", rounds*file>>20, time.Since(began).Round(time.Second))
	for cid, content := range pinned {
		if got, err := gateway.NodeRPC("cat", cid, "offline=true"); err != nil || got != string(content) {
			t.Errorf("pinned file %s: %d bytes of %d, %v", cid, len(got), len(content), err)
		}
	}
}

// sizeOf returns the size of all files below a directory.
func sizeOf(t *testing.T, dir string) (total int64) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if errors.Is(err, os.ErrNotExist) { // removed meanwhile
			return nil
		}
		if err != nil || e.IsDir() {
			return err
		}
		if info, err := e.Info(); err == nil {
			total += info.Size()
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return total
}
