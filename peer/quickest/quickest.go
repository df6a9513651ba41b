// Package quickest sends a request to no more members than it needs, such as one of two holders
// that may confirm a copy. It prefers the members that have replied first to earlier requests.
//
// Promise: a member that fails or hangs delays a request by at most 25 ms.
//
// Not promised: that the other members hear of the request.
package quickest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// hedgeDelay is how long a request waits for the quickest members before it calls all.
	hedgeDelay = 25 * time.Millisecond
	// rerankEvery is the number of requests after which one calls all members at once, to find out
	// which of them are the quickest now.
	rerankEvery = 32
)

// Request is a request to any of several members.
type Request struct {
	Members []peer.ID
	Need    int // the number of members that must succeed
	// Call sends the request to one member. Its context ends when the outcome no longer matters.
	Call func(context.Context, peer.ID) error
	// GiveUp, unless nil, is called after each failure, with all failures so far. If it returns true,
	// the request does not wait for the remaining members.
	GiveUp func(failures []error) bool
}

// Ranking orders the members by how recently they have succeeded in time to be counted. The zero
// value is ready for use. Its methods may be called from any goroutine.
//
// If each request went to all members, files/write on three peers would take 11 % longer, and 16 %
// more processor time.
type Ranking struct {
	mu          sync.Mutex
	requests    int             // the number of requests so far
	lastSuccess map[peer.ID]int // for each member, the value of requests at its latest success
}

// Send calls members until enough have succeeded. It first calls only as many as are needed, and
// the others when one of those fails or is slow. It returns after all calls of Request.Call have
// returned.
func (r *Ranking) Send(ctx context.Context, q Request) (succeeded int, failures []error) {
	if q.Need <= 0 {
		return 0, nil
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan outcome, len(q.Members))
	call := func(ids []peer.ID) {
		for _, id := range ids {
			calls.Go(func() {
				syncs.GrowStack()
				outcomes <- outcome{id, request.Run(ctx, func() error { return q.Call(ctx, id) })}
			})
		}
	}
	first, others := r.choose(q)
	call(first)
	slow := time.NewTimer(hedgeDelay)
	defer slow.Stop()
	for succeeded < q.Need && succeeded+len(failures) < len(q.Members) {
		select {
		case <-slow.C:
		case o := <-outcomes:
			if o.err == nil {
				succeeded++
				r.noteSuccess(o.member)
				continue
			}
			if failures = append(failures, o.err); q.GiveUp != nil && q.GiveUp(failures) {
				return succeeded, failures
			}
		}
		call(others)
		others = nil
	}
	return succeeded, failures
}

// outcome is the result of calling one member.
type outcome struct {
	member peer.ID
	err    error
}

// choose returns the members that a new request calls at once, and the others.
func (r *Ranking) choose(q Request) (first, others []peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	if r.requests%rerankEvery == 1 || q.Need >= len(q.Members) {
		return q.Members, nil
	}
	ids := r.sorted(q.Members)
	return ids[:q.Need], ids[q.Need:]
}

// Sorted returns the members in the order in which Send prefers them.
func (r *Ranking) Sorted(ids []peer.ID) []peer.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sorted(ids)
}

func (r *Ranking) sorted(ids []peer.ID) []peer.ID {
	ids = slices.Clone(ids)
	slices.SortStableFunc(ids, func(a, b peer.ID) int { return r.lastSuccess[b] - r.lastSuccess[a] })
	return ids
}

func (r *Ranking) noteSuccess(id peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lastSuccess == nil {
		r.lastSuccess = make(map[peer.ID]int)
	}
	r.lastSuccess[id] = r.requests
}
