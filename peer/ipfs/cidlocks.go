package ipfs

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/semaphore"
)

// The weights with which a lock is taken.
const (
	sharedLock    int64 = 1
	exclusiveLock int64 = math.MaxInt32
)

// cidLocks has a lock for each CID. CIDs never share one, because it is held throughout a commit.
// Callers get a lock in the order of their arrival.
type cidLocks struct {
	mu   sync.Mutex
	held map[cid.Cid]cidLock
}

type cidLock struct {
	*semaphore.Weighted
	users int // the callers that hold it or wait for it
}

func (l *cidLocks) acquire(c cid.Cid, weight int64) {
	l.mu.Lock()
	if l.held == nil {
		l.held = make(map[cid.Cid]cidLock)
	}
	lock, found := l.held[c]
	if !found {
		lock.Weighted = semaphore.NewWeighted(exclusiveLock)
	}
	lock.users++
	l.held[c] = lock
	l.mu.Unlock()
	_ = lock.Acquire(context.Background(), weight) // fails only when its context ends
}

func (l *cidLocks) release(c cid.Cid, weight int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lock := l.held[c]
	lock.Release(weight)
	if lock.users--; lock.users == 0 {
		delete(l.held, c)
	} else {
		l.held[c] = lock
	}
}

// Lock locks the local pin of c.
func (p *LocalPins) Lock(c cid.Cid) (unlock func()) {
	p.locks.acquire(c, exclusiveLock)
	return func() { p.locks.release(c, exclusiveLock) }
}

// HasLockedCids reports whether any local pin is locked.
func (p *LocalPins) HasLockedCids() bool {
	p.locks.mu.Lock()
	defer p.locks.mu.Unlock()
	return len(p.locks.held) > 0
}

// LockAll is like Lock, for several CIDs. It also keeps the local pins of bases from changing, but
// shares their locks, so that writes with a common base do not wait for each other. It takes the
// locks in a fixed order, and skips undefined CIDs.
func (p *LocalPins) LockAll(cids []clusterapi.Cid, bases ...clusterapi.Cid) (unlock func()) {
	type request struct {
		cid    cid.Cid
		weight int64
	}
	all := make([]request, 0, len(cids)+len(bases))
	for _, c := range cids {
		all = append(all, request{c.Cid, exclusiveLock})
	}
	for _, c := range bases {
		all = append(all, request{c.Cid, sharedLock})
	}
	all = slices.DeleteFunc(all, func(r request) bool { return !r.cid.Defined() })
	slices.SortStableFunc(all, func(a, b request) int { // an exclusive request stays first
		return strings.Compare(a.cid.KeyString(), b.cid.KeyString())
	})
	all = slices.CompactFunc(all, func(a, b request) bool { return a.cid == b.cid })
	for _, r := range all {
		p.locks.acquire(r.cid, r.weight)
	}
	return func() {
		for _, r := range all {
			p.locks.release(r.cid, r.weight)
		}
	}
}
