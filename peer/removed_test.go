package peer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
)

// One undo restores all pins of a removal, with their options and owners. Pins that were made again
// since stay unchanged.
func TestRemovalsAreUndone(t *testing.T) {
	r := startPeer(t, testOptions(t.TempDir(), freePorts(t, 1)[0]))
	r.awaitReady()
	a, ctx := r.API(), authz.AsOperator(t.Context())
	alice := authz.WithOwner(ctx, authz.Owner{Name: "user alice", Confined: true})
	var cids []clusterapi.Cid
	for i := range 3 {
		root, _ := r.addTree(fmt.Sprint("removed ", i))
		c := clusterapi.NewCid(root.Cid())
		cids = append(cids, c)
		o := clusterapi.PinOptions{Name: fmt.Sprint("pin ", i), Metadata: map[string]string{"project": "p"},
			ExpireAt: time.Now().Add(time.Hour).UTC().Truncate(time.Second)}
		if _, err := a.Pin(ctx, c, o); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := a.Pin(alice, cids[0], clusterapi.PinOptions{Name: "hers"}); err != nil {
		t.Fatal(err)
	}
	before, err := a.Claims(ctx, cids[0])
	if err != nil || len(before) != 2 {
		t.Fatalf("claims %+v, %v", before, err)
	}
	id, err := a.BeginRemoval(ctx, pins.Removal{Title: "project p", Pins: 7})
	testkit.Must(t, err)
	for _, c := range cids {
		testkit.Must(t, a.Remove(ctx, id, c, 0))
	}
	testkit.Must(t, a.Remove(authz.WithAllOwners(ctx), id, cids[0], 0)) // ends her claim
	if _, err := a.PinGet(ctx, cids[0]); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("after the removal: %v", err)
	}
	if _, err := a.Pin(ctx, cids[1], clusterapi.PinOptions{Name: "again"}); err != nil {
		t.Fatal(err)
	}
	if _, err := a.BeginRemoval(ctx, pins.Removal{Title: "refused", Pins: 1}); err != nil {
		t.Fatal(err)
	}
	latest, err := a.Removals(ctx, 10)
	if err != nil || len(latest) != 1 || latest[0].ID != id || latest[0].Title != "project p" ||
		latest[0].Pins != 3 {
		t.Errorf("removals %+v, %v", latest, err)
	}
	if latest, err := a.Removals(alice, 10); err != nil || len(latest) > 0 {
		t.Errorf("she is offered the removals %+v, %v", latest, err)
	}
	if r, err := a.UndoRemoval(ctx, id); r.Pins != 3 || err != nil {
		t.Errorf("undo: %+v, %v", r, err)
	}
	for i, want := range []string{"pin 0", "again", "pin 2"} {
		pin, err := a.PinGet(ctx, cids[i])
		if err != nil || pin.Name != want || i != 1 && (pin.Metadata["project"] != "p" ||
			pin.ExpireAt.IsZero()) {
			t.Errorf("pin %d is %+v, %v", i, pin, err)
		}
	}
	if _, err := a.UndoRemoval(ctx, id); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("the second undo: %v", err)
	}
	root, _ := r.addTree("edited")
	editsAddNoClaim(t, r.API(), clusterapi.NewCid(root.Cid()))
}

// editsAddNoClaim checks that an administrator edits the owner's claim, and that others cannot.
func editsAddNoClaim(t *testing.T, a API, c clusterapi.Cid) {
	as := func(o authz.Owner) context.Context { return authz.WithOwner(t.Context(), o) }
	ann := as(authz.Owner{Name: "user ann", Confined: true, MaxPins: 5})
	bob := as(authz.Owner{Name: "user bob", Confined: true})
	admin := as(authz.Owner{Name: "user ada", MaxPins: 5})
	if _, err := a.Pin(ann, c, clusterapi.PinOptions{Name: "hers"}); err != nil {
		t.Fatal(err)
	}
	edit := func(ctx context.Context) error {
		for { // measuring the pin may change its revision
			_, revision, err := a.PinRevision(ctx, c)
			if err == nil {
				_, err = a.RepinAt(ctx, c, clusterapi.PinOptions{Name: "edited"}, revision)
			}
			if !errors.Is(err, consensus.ErrConflict) {
				return err
			}
		}
	}
	if err := edit(bob); err == nil {
		t.Error("bob has edited her pin")
	}
	if err := edit(admin); err != nil {
		t.Error(err)
	}
	if got, err := a.Claims(admin, c); err != nil || len(got) != 1 || got[0].Pin.Name != "edited" {
		t.Errorf("claims %+v, %v", got, err)
	}
	if got, err := a.Owners(bob, c); err != nil || len(got) != 1 || got[0].Owner != "user ann" ||
		got[0].Pin.Defined() {
		t.Errorf("bob sees the owners %+v, %v", got, err)
	}
	for account, want := range map[string]uint64{"user ann": 1, "user ada": 0} {
		if used, err := a.peer.consensus.Usage(admin, account); err != nil || used.Pins != want {
			t.Errorf("%s uses %+v, %v", account, used, err)
		}
	}
}
