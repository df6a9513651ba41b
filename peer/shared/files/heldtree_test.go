package files

import (
	"maps"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"

	"github.com/underlay/underlay/consensus/authz"
)

func TestHeldIsRemembered(t *testing.T) {
	store := datastore.NewMapDatastore()
	want := map[string]tree{"": {named(t, "root"), 7}, idOf("oidc a/../b"): {named(t, "own"), 9}}
	for id, tree := range want {
		if err := newHeldTree(store, id).set(authz.AsOperator(t.Context()), tree); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := loadHeld(authz.AsOperator(t.Context()), store); err != nil || !maps.EqualFunc(
		got, want, func(r heldRecord, t tree) bool { return r == heldRecord{tree: t} }) {
		t.Errorf("loaded %v, %v, want %v", got, err, want)
	}
}

// Blocks for a later tree are protected until this peer has a tree after it. Then they are part of
// that tree, or of none.
func TestExpectedBlocksAreSpared(t *testing.T) {
	h := newHeldTree(datastore.NewMapDatastore(), "")
	a, b := named(t, "a"), named(t, "b")
	h.protectList(3, []cid.Cid{a})()
	h.protectList(5, []cid.Cid{b})()
	for _, c := range []struct {
		revision uint64
		want     []cid.Cid
	}{{3, []cid.Cid{a, b}}, {5, []cid.Cid{b}}, {6, nil}} {
		if err := h.set(authz.AsOperator(t.Context()),
			tree{named(t, "root"), c.revision}); err != nil {
			t.Fatal(err)
		}
		if _, got := h.protected(); !slices.Equal(got, c.want) {
			t.Errorf("at revision %d %v are spared, want %v", c.revision, got, c.want)
		}
	}
}

// A list is dropped only after its blocks have arrived. A tree that does not fit drops it too.
func TestListIsSparedWhileItArrives(t *testing.T) {
	h := newHeldTree(datastore.NewMapDatastore(), "")
	h.protectList(3, []cid.Cid{named(t, "stored")})()
	done := h.protectList(3, []cid.Cid{named(t, "arriving")})
	h.setPartial(partialTree{revision: 4})
	if _, got := h.protected(); !slices.Equal(got, []cid.Cid{named(t, "arriving")}) {
		t.Errorf("%v are spared, want the arriving block", got)
	}
	done()
	if _, got := h.protected(); len(got) > 0 {
		t.Errorf("%v are still spared", got)
	}
}

// The blocks of a tree that does not fit are spared until a tree is complete.
func TestPartialTree(t *testing.T) {
	h, local := newHeldTree(datastore.NewMapDatastore(), ""), named(t, "local")
	h.setPartial(partialTree{5, []cid.Cid{local}})
	if _, single := h.protected(); !slices.Contains(single, local) || !h.covers(5) || h.covers(6) {
		t.Errorf("spared: %v; covers 5: %t, and 6: %t", single, h.covers(5), h.covers(6))
	}
	if err := h.set(authz.AsOperator(t.Context()), tree{named(t, "next"), 5}); err != nil {
		t.Fatal(err)
	}
	if _, single := h.protected(); len(single) > 0 || h.isPartial() {
		t.Errorf("with a complete tree %v are still spared", single)
	}
}
