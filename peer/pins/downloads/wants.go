package downloads

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// stallTime is how long a download may show no progress before its followers start their own.
	stallTime = 2 * time.Second
	// replyAfter bounds the wait of one request, so that its caller notices a frozen holder.
	replyAfter = 500 * time.Millisecond
)

// want is this peer's need for a block. wants.mu guards the fields that change.
type want struct {
	clock   uint64
	ended   chan struct{}
	stored  bool      // final when ended is closed
	fetches int       // several pins may contain the block
	began   time.Time // of the download; zero: this peer is asking or following the others
}

// wants are this peer's wants. Of two holders that ask each other, exactly one has the earlier
// want, as in the mutual exclusion of Ricart and Agrawala.
type wants struct {
	self   peer.ID
	has    func(context.Context, cid.Cid) (bool, error)
	opened time.Time

	mu    sync.Mutex
	clock uint64 // the highest clock value that this peer has issued or received
	byCID map[cid.Cid]*want
	// arrivals has the time of the latest block, by the second in which its download began.
	arrivals map[time.Duration]time.Time
}

func newWants(self peer.ID, has func(context.Context, cid.Cid) (bool, error)) *wants {
	return &wants{self: self, has: has, opened: time.Now(), byCID: make(map[cid.Cid]*want),
		arrivals: make(map[time.Duration]time.Time)}
}

// add returns the want for a block. The caller must call remove.
func (ws *wants) add(c cid.Cid) *want {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := ws.byCID[c]
	if w == nil {
		ws.clock++
		w = &want{clock: ws.clock, ended: make(chan struct{})}
		ws.byCID[c] = w
	}
	w.fetches++
	return w
}

// nextClock returns a clock that is later than all wants that this peer has seen.
func (ws *wants) nextClock() uint64 {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return ws.clock + 1
}

func (ws *wants) remove(c cid.Cid, stored bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := ws.byCID[c]
	w.stored = w.stored || stored
	if w.fetches--; w.fetches == 0 {
		delete(ws.byCID, c)
		close(w.ended)
	}
}

func (ws *wants) noteDownload(w *want) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.began.IsZero() {
		w.began = time.Now()
	}
}

func (ws *wants) noteArrival(w *want) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(ws.arrivals,
		func(_ time.Duration, at time.Time) bool { return now.Sub(at) >= stallTime })
	ws.arrivals[ws.secondOf(w)] = now
}

func (ws *wants) secondOf(w *want) time.Duration {
	return w.began.Sub(ws.opened).Truncate(time.Second)
}

// isStalled reports whether a download shows no progress. It may be queued behind others on a slow
// line, so their blocks count as progress. Those of much later downloads do not.
func (ws *wants) isStalled(w *want) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.began.IsZero() || time.Since(w.began) < stallTime {
		return false
	}
	for second, at := range ws.arrivals {
		if second <= ws.secondOf(w)+time.Second && time.Since(at) < stallTime {
			return false
		}
	}
	return true
}

func (ws *wants) pendingState(w *want) state {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.began.IsZero() {
		return statePending
	}
	return stateDownloading
}

// find returns this peer's want or nil, and whether it goes before a holder's request.
func (ws *wants) find(from peer.ID, r request) (w *want, before bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.clock = max(ws.clock, r.clock)
	w = ws.byCID[r.cid]
	return w, w != nil &&
		(!w.began.IsZero() || w.clock < r.clock || w.clock == r.clock && ws.self < from)
}

// serve replies to another holder. It reads the store last, because a want ends after its block is
// stored.
func (ws *wants) serve(ctx context.Context, from peer.ID, r request) (state, error) {
	reply := stateAbsent
	switch w, before := ws.find(from, r); {
	case w == nil:
	case !before:
		return stateAbsent, nil
	case ws.isStalled(w):
		reply = stateStalled
	case r.clock != 0:
		select {
		case <-w.ended:
			if w.stored {
				return stateStored, nil
			}
		case <-time.After(replyAfter):
			reply = ws.pendingState(w)
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	stored, err := ws.has(ctx, r.cid)
	if err != nil {
		return 0, err
	}
	if stored {
		return stateStored, nil
	}
	return reply, nil
}
