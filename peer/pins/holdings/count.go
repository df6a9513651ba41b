package holdings

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
)

const (
	// askOthersAfter is how long a count waits for the quickest holders before it asks all of them.
	askOthersAfter = 25 * time.Millisecond
	// raceEvery is the number of counts after which one asks all holders at once, to find out which
	// of them are the quickest now.
	raceEvery = 32
)

// ranking orders the members by how recently they have confirmed a copy in time to be counted.
type ranking struct {
	mu     sync.Mutex
	counts int             // the counts so far
	last   map[peer.ID]int // for each member, the value of counts at its latest confirmation
}

// begin sorts ids for a new count, the quickest first. It reports whether to ask all at once.
func (r *ranking) begin(ids []peer.ID) (race bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.SortStableFunc(ids, func(a, b peer.ID) int { return r.last[b] - r.last[a] })
	r.counts++
	return r.counts%raceEvery == 1
}

func (r *ranking) confirmed(id peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = make(map[peer.ID]int)
	}
	r.last[id] = r.counts
}

// countCopies asks members until the needed number of them have a pin. held is the number of copies
// already known. It first asks only as many members as are needed, and the others when one of those
// fails or is slow.
//
// The callback holds returns nil if a member has the pin, or errChanged to end the count.
// countCopies returns the number of copies, and the last failure. It reorders ids.
func (r *ranking) countCopies(ctx context.Context, ids []peer.ID, held, need int,
	holds func(context.Context, peer.ID) error) (_ int, failure error) {
	var waiting sync.WaitGroup
	defer waiting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type outcome struct {
		id  peer.ID
		err error
	}
	outcomes := make(chan outcome, len(ids))
	asked := 0
	askUpTo := func(n int) {
		for ; asked < min(n, len(ids)); asked++ {
			id := ids[asked]
			waiting.Go(func() {
				outcomes <- outcome{id, request.Run(ctx, func() error { return holds(ctx, id) })}
			})
		}
	}
	if race := r.begin(ids); race && held < need {
		askUpTo(len(ids))
	}
	askUpTo(need - held)
	slow := time.NewTimer(askOthersAfter)
	defer slow.Stop()
	for left := len(ids); left > 0 && held < need && !errors.Is(failure, errChanged); {
		select {
		case <-slow.C:
			askUpTo(len(ids))
		case o := <-outcomes:
			left--
			if o.err == nil {
				held++
				r.confirmed(o.id)
				continue
			}
			failure = o.err
			askUpTo(len(ids))
		}
	}
	return held, failure
}
