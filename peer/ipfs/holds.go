package ipfs

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
)

// holds are roots that are protected from garbage collection without a pin. They do not survive a
// restart, and neither do the requests that need them.
type holds struct {
	mu    sync.Mutex
	roots map[pin.Pinned]int // the number of holders of each root
}

// Hold protects the blocks of a pin from garbage collection until release is called. All of them
// must be stored locally. The caller holds the node's pin lock.
func (p *LocalPins) Hold(wanted api.Pin) (release func()) {
	return p.pinner.holds.add(pin.Pinned{Key: wanted.Cid.Cid, Mode: wantedMode(wanted)})
}

// HoldPart is like Hold, for whichever blocks below c are present at each collection.
func (p *LocalPins) HoldPart(c cid.Cid) (release func()) {
	return p.pinner.holds.add(pin.Pinned{Key: c, Mode: pin.Indirect})
}

// parts lists the roots of HoldPart.
func (h *holds) parts() (roots []cid.Cid) {
	for _, held := range h.list() {
		if held.Mode == pin.Indirect {
			roots = append(roots, held.Key)
		}
	}
	return roots
}

func (h *holds) add(root pin.Pinned) (release func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.roots == nil {
		h.roots = make(map[pin.Pinned]int)
	}
	h.roots[root]++
	return sync.OnceFunc(func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.roots[root]--
		if h.roots[root] == 0 {
			delete(h.roots, root)
		}
	})
}

func (h *holds) list() []pin.Pinned {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.roots))
}

// heldPins is the table of pins together with the holds.
type heldPins struct {
	*pinTable
	held []pin.Pinned
}

// Each implements PinSnapshot.
func (p heldPins) Each(ctx context.Context, f func(pin.Pinned) error) error {
	for _, root := range p.held {
		if err := f(root); err != nil {
			return err
		}
	}
	return p.pinTable.Each(ctx, f)
}
