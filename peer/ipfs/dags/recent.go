package dags

import (
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
)

// RecentCIDs remembers the last few CIDs that an operation has stored. Kubo's adder and its file
// system store most blocks several times in a row, and each repetition would read the block back.
//
// The zero value is empty. Its methods may be called from any goroutine.
type RecentCIDs struct {
	mu   sync.Mutex
	cids [8]cid.Cid // the latest first
}

// Once calls store, and remembers c if that succeeds. It does nothing if c is remembered already.
func (r *RecentCIDs) Once(c cid.Cid, store func() error) error {
	r.mu.Lock()
	stored := slices.Contains(r.cids[:], c)
	r.mu.Unlock()
	if stored {
		return nil
	}
	if err := store(); err != nil {
		return err
	}
	r.Add(c)
	return nil
}

// Add remembers a stored block.
func (r *RecentCIDs) Add(c cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	copy(r.cids[1:], r.cids[:])
	r.cids[0] = c
}
