package peer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/test/testkit"
)

// A new cluster begins finished. An upgraded one finishes a week after its last member's upgrade.
func TestUpgradeFinishesAfterAWeek(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	p, ctx := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0")), authz.AsOperator(t.Context())
	must := func(err error) {
		t.Helper()
		testkit.Must(t, err)
	}
	finished := func() bool { return capability.Finished(ctx, p.consensus, capability.Current) }
	eventually(t, "the new cluster is finished", finished)
	if capability.Finished(ctx, p.consensus, capability.Current+1) {
		t.Error("the upgrade to a later release is finished")
	}
	must(p.consensus.CheckEmpty(ctx))
	eventually(t, "the peer has its record", func() bool {
		all, _ := p.consensus.Members(ctx)
		return len(all) == 1
	})

	// Release 0.8 writes the first record for itself, and the second one for a peer that it admits.
	upgraded, old := time.Now().Truncate(time.Second), test.RandPeerIDFatal(t)
	for _, record := range []string{`"capability": 5, "secret": "mark"`, `"capability": 5`} {
		must(p.consensus.AddPeer(ctx, old))
		must(records.Commit(ctx, p.consensus,
			pinset.SetValueOp("member/upgrade", []byte(`{"version": 1, "capability": 5}`)),
			pinset.SetMemberOp(p.ID(), []byte(`{"upgraded": "2020-01-01T00:00:00Z", `+record+`}`))))
		must(p.members.Book.Announce(ctx))
		must(p.consensus.RmPeer(ctx, old))
		until := p.upgrade(ctx).RollbackUntil
		if until.Before(upgraded.Add(week)) || until.After(time.Now().Add(week)) {
			t.Fatalf("a rollback works until %s, want a week from %s", until, upgraded)
		}
	}
	until := p.upgrade(ctx).RollbackUntil
	must(p.members.FinishDueUpgrade(ctx, until.Add(-time.Second)))
	if finished() {
		t.Error("the upgrade has finished early")
	}
	must(p.members.FinishDueUpgrade(ctx, until))
	first, err := p.consensus.Value(ctx, "member/upgrade")
	must(err)
	u, err := p.FinishUpgrade(ctx)
	must(err)
	again, err := p.consensus.Value(ctx, "member/upgrade")
	if err != nil || again.Revision != first.Revision || !u.Finished || !u.RollbackUntil.IsZero() {
		t.Errorf("a second finish: %+v, revision %d after %d, %v", u, again.Revision, first.Revision, err)
	}
}

// A peer refuses release 0.4, and says why. It founds no cluster beside it.
func TestReleaseBeforeThePreviousIsRefused(t *testing.T) {
	t.Parallel()
	const protocol, remedy = "/underlay/peer/1", "upgrade all peers to 0.8 first, or stop all peers"
	h, addr := newHost(t, testSecret(7))
	h.SetStreamHandler(protocol, func(s network.Stream) { _ = s.Reset() })
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0", addr))
	says := func(said any) bool { return strings.Contains(fmt.Sprint(said), remedy) }
	eventually(t, "the new peer gives the reason", func() bool {
		return says(p.Ready()) && says(p.members.Joiner.SplitWarnings())
	})
	for _, conn := range p.host.Network().ConnsToPeer(h.ID()) {
		if p.members.Admits(conn, true) {
			t.Error("the old peer may open streams")
		}
	}
	if p.consensus.HasState() {
		t.Error("the new peer has founded a cluster")
	}
	serveHellos(t, h, func(members.Hello) (members.Hello, error) {
		return members.Hello{Node: h.ID(), HasState: true, Capability: capability.Previous}, nil
	})
	eventually(t, "the refusal ends", func() bool {
		return !says(p.Ready()) && !says(p.members.Joiner.SplitWarnings())
	})
}
