package ipfs

import (
	"slices"
	"strings"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
)

// cidLocks has a lock for each CID. CIDs never share one, because it is held throughout a commit.
type cidLocks struct {
	mu   sync.Mutex
	held map[cid.Cid]chan struct{} // closed on release
}

// try takes the lock of c and returns nil, or returns the channel of its holder.
func (l *cidLocks) try(c cid.Cid) (released <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if other, ok := l.held[c]; ok {
		return other
	}
	if l.held == nil {
		l.held = make(map[cid.Cid]chan struct{})
	}
	l.held[c] = make(chan struct{})
	return nil
}

func (l *cidLocks) release(c cid.Cid) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.held[c])
	delete(l.held, c)
}

// Lock locks the local pin of c.
func (p *LocalPins) Lock(c cid.Cid) (unlock func()) {
	for released := p.locks.try(c); released != nil; released = p.locks.try(c) {
		<-released
	}
	return func() { p.locks.release(c) }
}

// HasLockedCids reports whether any local pin is locked.
func (p *LocalPins) HasLockedCids() bool {
	p.locks.mu.Lock()
	defer p.locks.mu.Unlock()
	return len(p.locks.held) > 0
}

// LockAll is like Lock, for several CIDs. It takes the locks in a fixed order, and skips
// undefined CIDs.
func (p *LocalPins) LockAll(cids []clusterapi.Cid) (unlock func()) {
	cids = slices.Compact(slices.SortedFunc(slices.Values(cids), func(a, b clusterapi.Cid) int {
		return strings.Compare(a.KeyString(), b.KeyString())
	}))
	cids = slices.DeleteFunc(cids, func(c clusterapi.Cid) bool { return !c.Defined() })
	for _, c := range cids {
		p.Lock(c.Cid)
	}
	return func() {
		for _, c := range cids {
			p.locks.release(c.Cid)
		}
	}
}
