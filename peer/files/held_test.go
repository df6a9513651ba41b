package files

import (
	"maps"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
)

func TestHeldIsRemembered(t *testing.T) {
	store := datastore.NewMapDatastore()
	want := map[string]tree{"": {named(t, "root"), 7}, idOf("oidc a/../b"): {named(t, "own"), 9}}
	for id, tree := range want {
		if err := newHeld(store, id).set(t.Context(), tree); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := loadHeld(t.Context(), store); err != nil || !maps.Equal(got, want) {
		t.Errorf("loaded %v, %v, want %v", got, err, want)
	}
}

// Blocks for a later tree are protected until this peer has a tree after it. Then they are part of
// that tree, or of none.
func TestExpectedBlocksAreSpared(t *testing.T) {
	h := newHeld(datastore.NewMapDatastore(), "")
	a, b := named(t, "a"), named(t, "b")
	h.expect(3, []cid.Cid{a})
	h.expect(5, []cid.Cid{b})
	for _, c := range []struct {
		revision uint64
		want     []cid.Cid
	}{{3, []cid.Cid{a, b}}, {5, []cid.Cid{b}}, {6, nil}} {
		if err := h.set(t.Context(), tree{named(t, "root"), c.revision}); err != nil {
			t.Fatal(err)
		}
		if _, got := h.all(tree{}); !slices.Equal(got, c.want) {
			t.Errorf("at revision %d %v are spared, want %v", c.revision, got, c.want)
		}
	}
}

// The local blocks of a tree that does not fit are spared in place of its root, until a tree is
// complete.
func TestPartialTree(t *testing.T) {
	h := newHeld(datastore.NewMapDatastore(), "")
	next, local := tree{named(t, "next"), 5}, named(t, "local")
	h.setPartial(partial{next, []cid.Cid{local}})
	if roots, single := h.all(next); slices.Contains(roots, next.Root) ||
		!slices.Contains(single, local) || !h.covers(5) || h.covers(6) {
		t.Errorf("spared: %v and %v; covers 5: %t, and 6: %t", roots, single, h.covers(5), h.covers(6))
	}
	later := tree{named(t, "later"), 6}
	if roots, _ := h.all(later); !slices.Contains(roots, later.Root) {
		t.Errorf("a later root is not among %v", roots)
	}
	if err := h.set(t.Context(), next); err != nil {
		t.Fatal(err)
	}
	if _, single := h.all(next); len(single) > 0 {
		t.Errorf("with a complete tree %v are still spared", single)
	}
}
