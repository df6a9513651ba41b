package peer

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
)

// One undo restores all pins of a removal, with their options and owners. Pins that were made again
// since stay unchanged.
func TestRemovalsAreUndone(t *testing.T) {
	r := startPeer(t, testOptions(t.TempDir(), freePorts(t, 1)[0]))
	r.awaitReady()
	a, ctx := r.API(), t.Context()
	alice := consensus.WithOwner(ctx, consensus.Owner{Name: "user alice", Confined: true})
	var cids []api.Cid
	for i := range 3 {
		root, _ := r.addTree(fmt.Sprint("removed ", i))
		c := api.NewCid(root.Cid())
		cids = append(cids, c)
		o := api.PinOptions{Name: fmt.Sprint("pin ", i), Metadata: map[string]string{"project": "p"},
			ExpireAt: time.Now().Add(time.Hour).UTC().Truncate(time.Second)}
		if _, err := a.Pin(ctx, c, o); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := a.Pin(alice, cids[0], api.PinOptions{Name: "hers"}); err != nil {
		t.Fatal(err)
	}
	before, err := a.Claims(ctx, cids[0])
	if err != nil || len(before) != 2 {
		t.Fatalf("claims %+v, %v", before, err)
	}
	id, err := a.BeginRemoval(ctx, "project p", len(cids))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range append(cids, cids[0]) { // the second removal ends her claim
		if err := a.Remove(ctx, id, c, 0); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := a.PinGet(ctx, cids[0]); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("after the removal: %v", err)
	}
	if _, err := a.Pin(ctx, cids[1], api.PinOptions{Name: "again"}); err != nil {
		t.Fatal(err)
	}
	latest, err := a.Removals(ctx, 10)
	if err != nil || len(latest) != 1 || latest[0].ID != id || latest[0].Title != "project p" {
		t.Errorf("removals %+v, %v", latest, err)
	}
	if n, err := a.UndoRemoval(ctx, id); n != 3 || err != nil {
		t.Errorf("undo: %d pins, %v", n, err)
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
}
