// Package ipfstest opens real nodes for the tests of other packages.
package ipfstest

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs"
)

// New opens a node on loopback, and closes it at the end of the test.
func New(t testing.TB) *core.IpfsNode {
	t.Helper()
	return Open(t, filepath.Join(t.TempDir(), "ipfs"))
}

// Open is New with a repository, and with changes to the node's configuration.
func Open(t testing.TB, dir string, configure ...func(*kuboconfig.Config) error) *core.IpfsNode {
	t.Helper()
	node, err := ipfs.Open(context.Background(), ipfs.Options{
		Dir: dir, CloseTimeout: 10 * time.Second,
		BuildConfig: func(conf *kuboconfig.Config) (map[string]any, error) {
			conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
			for _, f := range configure {
				if err := f(conf); err != nil {
					return nil, err
				}
			}
			return kuboconfig.ToMap(conf)
		},
	})
	if err != nil {
		t.Fatalf("open node: %v", err)
	}
	t.Cleanup(func() {
		if err := ipfs.Close(node); err != nil {
			t.Errorf("close node: %v", err)
		}
	})
	return node
}

// Check does the first check of a new node's blocks, which its maintainer does after some seconds.
func Check(t testing.TB, node *core.IpfsNode, pins *ipfs.LocalPins) {
	t.Helper()
	maintainer := ipfs.NewMaintainer(node, pins, slog.New(slog.DiscardHandler))
	if err := maintainer.CheckPins(t.Context(),
		func(context.Context) error { return nil }); err != nil {
		t.Fatalf("check the blocks: %v", err)
	}
}

// Collect collects the garbage of a node.
func Collect(t testing.TB, node *core.IpfsNode, pins *ipfs.LocalPins) {
	t.Helper()
	maintainer := ipfs.NewMaintainer(node, pins, slog.New(slog.DiscardHandler))
	if err := maintainer.Collect(t.Context(), func(cid.Cid, int) error { return nil }); err != nil {
		t.Fatal(err)
	}
}
