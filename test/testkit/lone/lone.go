// Package lone runs the real consensus with one member, for tests of packages that use the
// replicated state. Package testkit cannot import consensus, whose tests import testkit.
package lone

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/testkit/hosttest"
)

// Open starts a consensus with its files in dir. It ends with the test, or when the caller closes
// it. Few entries make a snapshot, so that tests cover snapshots too.
func Open(t testing.TB, dir string) *consensus.Consensus {
	t.Helper()
	_, c := OpenHost(t, dir)
	return c
}

// OpenHost is Open with the host of the member.
func OpenHost(t testing.TB, dir string) (host.Host, *consensus.Consensus) {
	t.Helper()
	h := hosttest.New(t, libp2p.DisableRelay(),
		libp2p.DisableMetrics(), libp2p.ResourceManager(&network.NullResourceManager{}))
	c, err := consensus.Open(consensus.Options{
		Dir: dir, Host: h, Heartbeat: 100 * time.Millisecond,
		SnapshotEntries: 8, TrailingEntries: 1, SnapshotInterval: 20 * time.Millisecond,
		SegmentBytes: 1 << 20,
	})
	if err != nil {
		t.Fatalf("open consensus: %v", err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Errorf("close consensus: %v", err)
		}
	})
	if err := c.Bootstrap([]peer.ID{h.ID()}); err != nil {
		t.Fatalf("found a cluster: %v", err)
	}
	return h, c
}
