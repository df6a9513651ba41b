package pins

import (
	"errors"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// The leader removes expired pins. A pin that is renewed while the leader removes it stays.
func TestExpiredPinsGoAndRenewedOnesStay(t *testing.T) {
	r := start(t)
	now := time.Now()
	pins := pinsOn(t, 4, r.o.ID)
	over, renewed, later, endless := &pins[0], &pins[1], &pins[2], &pins[3]
	over.ExpireAt, renewed.ExpireAt, later.ExpireAt = now.Add(-time.Minute), now.Add(-time.Minute),
		now.Add(time.Hour)
	if err := r.restorePins(authz.AsOperator(t.Context()), pintest.Unowned(pins...),
		nil); err != nil {
		t.Fatal(err)
	}
	cids := []clusterapi.Cid{over.Cid, renewed.Cid, later.Cid, endless.Cid}
	ops, err := r.expiryOps(authz.AsOperator(t.Context()), cids, now)
	if err != nil || len(ops) != 2 {
		t.Fatalf("the leader wants to remove %d pins, %v; want 2", len(ops), err)
	}
	renewed.ExpireAt = time.Time{}
	if err := r.restorePins(authz.AsOperator(t.Context()), pintest.Unowned(*renewed),
		nil); err != nil {
		t.Fatal(err)
	}
	if _, err := r.o.Consensus.Commit(authz.AsOperator(t.Context()),
		consensus.CommitOptions{OnLeader: true}, ops...); err != nil {
		t.Fatal(err)
	}
	for _, pin := range []*clusterapi.Pin{renewed, later, endless} {
		if _, err := r.PinGet(authz.AsOperator(t.Context()), pin.Cid); err != nil {
			t.Errorf("the pin with the end %v: %v", pin.ExpireAt, err)
		}
	}
	if _, err := r.PinGet(authz.AsOperator(t.Context()), over.Cid); !errors.Is(err,
		state.ErrNotFound) {
		t.Errorf("the expired pin gives %v", err)
	}
	removed, err := r.removeExpired(authz.AsOperator(t.Context()), now.Add(2*time.Hour))
	if err != nil || removed != 1 {
		t.Errorf("two hours later %d pins were removed, %v; want 1", removed, err)
	}
}
