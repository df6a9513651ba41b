package ipfs

import (
	"maps"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
)

// holds are the roots of LocalPins.Hold. The zero value has none.
type holds struct {
	mu    sync.Mutex
	roots map[cid.Cid]int // the number of holders of each
}

func (h *holds) add(root cid.Cid) (release func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.roots == nil {
		h.roots = make(map[cid.Cid]int)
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

// listDuring lists the roots. They do not change while f runs.
func (h *holds) listDuring(f func()) []cid.Cid {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	return slices.Collect(maps.Keys(h.roots))
}
