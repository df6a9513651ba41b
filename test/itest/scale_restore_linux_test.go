package itest

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

// Collections keep the blocks of restored pins, although most of those have no local pin yet.
func TestCollectionDuringRestore(t *testing.T) {
	t.Parallel()
	to, c := t.TempDir(), newLargeCluster(t, "")
	c.restartWith("--backup-to="+to, "--backup-every=0s")
	c.fill(testkit.Scaled(2000, 50_000))
	p := c.first
	c.user.must("--api", p.API, "backup")
	state, err := p.Do(http.MethodGet, "/backup")
	c.must(nil, err)

	// A state file has no content, so this peer has the only copy of each block.
	c.unpinAll()
	c.must(nil, p.restore(state, "?force=true"))
	c.user.must("--api", p.API, "gc")
	c.expectAllBlocks()

	c.unpinAll()
	c.user.must("--api", p.API, "gc")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var collections errgroup.Group
	collections.Go(func() (err error) {
		for err == nil && ctx.Err() == nil {
			_, err = p.RPC("repo/gc")
		}
		return err
	})
	c.user.must("--api", p.API, "restore", "--force", "--wait", to)
	stop()
	c.must(nil, collections.Wait())
	c.must(nil, os.RemoveAll(to))
	c.expectAllBlocks()
}

// unpinAll removes the numbered pins, and leaves their blocks in the store.
func (c *largeCluster) unpinAll() {
	n := -1
	c.must(nil, c.first.PinMany(func() (string, bool) {
		n++
		return `{"op":"unpin","cid":"` + numberedBlock(n).Cid().String() + `"}`, n < c.pins
	}))
	c.awaitHeld(c.first)
}

func (c *largeCluster) expectAllBlocks() {
	c.t.Helper()
	for n := range c.pins {
		want := numberedBlock(n)
		got, err := c.first.RPC("block/get", want.Cid().String(), "offline=true")
		if err != nil || !bytes.Equal([]byte(got), want.RawData()) {
			c.t.Fatalf("block %d has %d bytes: %v", n, len(got), err)
		}
	}
}
