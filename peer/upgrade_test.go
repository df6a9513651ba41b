package peer

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// A new cluster begins finished. An upgraded one finishes a week after its last member's upgrade.
func TestUpgradeFinishesAfterAWeek(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	p, ctx := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0")), consensus.AsOperator(t.Context())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	finished := func() bool { return capability.Finished(ctx, p.consensus, capability.Current) }
	eventually(t, "the new cluster is finished", finished)
	if capability.Finished(ctx, p.consensus, capability.Current+1) {
		t.Error("the upgrade to a later release is finished")
	}
	must(p.consensus.Vacant(ctx))
	eventually(t, "the peer has its record", func() bool {
		all, _ := p.consensus.Members(ctx)
		return len(all) == 1
	})

	// Release 0.4 leaves this state behind.
	must(records.Commit(ctx, p.consensus, pinset.DelValueOp("member/upgrade"),
		pinset.SetMemberOp(p.ID(), []byte(`{"name": "old", "privacy": true}`))))
	upgraded := time.Now().Truncate(time.Second)
	must(p.members.Announce(ctx))
	until := p.upgrade(ctx).RollbackUntil
	if until.Before(upgraded.Add(week)) || until.After(time.Now().Add(week)) {
		t.Fatalf("a rollback works until %s, want a week from %s", until, upgraded)
	}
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

// OldHello has the fields of a greeting of release 0.3 that matter here.
type OldHello struct {
	Name, Process       string
	HasState, HasLeader bool
}

// OldPeer answers like a member of release 0.3, until it is upgraded.
type OldPeer struct{ upgraded atomic.Bool }

func (o *OldPeer) Hello(_ context.Context, _ OldHello, out *map[string]any) error {
	*out = map[string]any{"Name": "old", "Process": "one", "HasState": true}
	if o.upgraded.Load() {
		(*out)["Process"], (*out)["Privacy"] = "two", true
	}
	return nil
}

func (*OldPeer) Life(_ context.Context, _ struct{}, out *OldHello) error {
	out.Process = "one"
	return nil
}

// A peer refuses release 0.3, and says why on both sides. It founds no cluster beside it.
func TestReleaseBeforeThePreviousIsRefused(t *testing.T) {
	t.Parallel()
	const protocol, remedy = "/underlay/peer/1", "upgrade all peers to 0.4 first, or stop all peers"
	h, addr := newHost(t, testSecret(7))
	old := new(OldPeer)
	if err := rpc.NewServer(h, protocol).RegisterName("Peer", old); err != nil {
		t.Fatal(err)
	}
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0", addr))
	says := func(said any) bool { return strings.Contains(fmt.Sprint(said), remedy) }
	eventually(t, "the new peer gives the reason", func() bool {
		return says(p.Ready()) && says(p.members.Apart())
	})
	if err := h.Connect(t.Context(), peer.AddrInfo{ID: p.ID(), Addrs: p.host.Addrs()}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the old peer gets the reason", func() bool {
		reply := new(OldHello)
		err := rpc.NewClient(h, protocol).CallContext(t.Context(), p.ID(), "Peer", "Hello",
			OldHello{Name: "old", Process: "one"}, reply)
		return says(err)
	})
	for _, conn := range p.host.Network().ConnsToPeer(h.ID()) {
		if p.members.Admits(conn, true) {
			t.Error("the old peer may open streams")
		}
	}
	if p.consensus.HasState() {
		t.Error("the new peer has founded a cluster")
	}
	old.upgraded.Store(true)
	eventually(t, "the refusal ends", func() bool {
		return !says(p.Ready()) && !says(p.members.Apart())
	})
}
