package downloads

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/pins/placement"
)

const (
	// callTimeout bounds one request to a holder.
	callTimeout = replyAfter + stallTime
	// A holder waits for one block followFactor times as long as for its own downloads, but
	// at most for maxFollow, which is well below the stall timeout of a fetch.
	followFactor = 20
	maxFollow    = 20 * time.Second
	// maxChecks bounds the blocks that wait in memory for skipStalled.
	maxChecks = 16
	// maxHeadStart bounds the pause of giveHeadStart.
	maxHeadStart = 100 * time.Millisecond
)

var errOvertaken = errors.New("another holder has stored the block")

// Fetch shares the downloads of one fetch. Any goroutine may call its methods, but only one at a
// time for the same block.
type Fetch struct {
	co          *Coordinator
	everywhere  bool
	listMembers sync.Once
	holders     []peer.ID
	latency     atomic.Int64 // a time.Duration: of the slowest recent download

	mu     sync.Mutex
	wanted map[cid.Cid]bool // nil until a block is missing
}

// Get returns a block that no member had. It follows another holder, or downloads the block. The
// caller stores the block and then calls Done, also after an error.
func (f *Fetch) Get(ctx context.Context, c cid.Cid, from exchange.Sources) (blocks.Block, error) {
	self := f.co.o.Host.ID()
	ranked := placement.Rank(c.KeyString(), append(f.others(ctx), self))
	if ranked[0] != self {
		f.giveHeadStart(ctx)
	}
	others := slices.DeleteFunc(ranked, func(id peer.ID) bool { return id == self })
	w := f.addWant(c)
	first, outcome := f.await(ctx, others, request{c, w.clock})
	if outcome != stateAbsent {
		if block := from.Cluster(ctx, c); block != nil {
			return block, nil
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	began := time.Now()
	f.co.wants.noteDownload(w)
	block, err := f.download(ctx, c, from)
	if errors.Is(err, errOvertaken) {
		if block := from.Cluster(ctx, c); block != nil {
			return block, nil
		}
		block, err = from.Outside(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	f.co.wants.noteArrival(w)
	f.latency.Store(max(int64(time.Since(began)), f.latency.Load()/4*3))
	if outcome == stateStalled && time.Since(began) < stallTime {
		f.skipStalled(ctx, first, c)
	}
	return block, nil
}

// download gets a block from outside the cluster. Other holders may take over after stallTime, so
// it then follows them too, and fails with errOvertaken if one of them is faster.
func (f *Fetch) download(ctx context.Context, c cid.Cid,
	from exchange.Sources) (blocks.Block, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := syncs.RunAfter(ctx, stallTime, func(ctx context.Context) {
		for _, reply := range f.askAll(ctx, f.others(ctx), request{c, f.co.wants.nextClock()}) {
			if reply == stateStored {
				cancel(errOvertaken)
			}
		}
	})
	block, err := from.Outside(ctx, c)
	stop()
	if err != nil && errors.Is(context.Cause(ctx), errOvertaken) {
		return nil, errOvertaken
	}
	return block, err
}

// Done wakes the followers of a block. It does nothing unless Get was called for that block.
func (f *Fetch) Done(c cid.Cid, stored bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.wanted[c] {
		delete(f.wanted, c)
		f.co.wants.remove(c, stored)
	}
}

func (f *Fetch) addWant(c cid.Cid) *want {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.wanted == nil {
		f.wanted = make(map[cid.Cid]bool)
	}
	f.wanted[c] = true
	return f.co.wants.add(c)
}

// others returns the holders that this fetch may follow now.
func (f *Fetch) others(ctx context.Context) []peer.ID {
	if f.everywhere {
		// After an error the fetch follows nobody.
		f.listMembers.Do(func() { f.holders, _ = f.co.o.Members(ctx) })
	}
	return f.co.usable(f.holders)
}

// giveHeadStart pauses for a part of a download's time, in favour of the first holder of a
// block. Otherwise the holder that is ahead would download everything, and an outside node limits
// the bytes in flight for each connection. At 50 ms, 200 MiB take 5.7 s instead of 6.4.
func (f *Fetch) giveHeadStart(ctx context.Context) {
	syncs.Sleep(ctx, min(time.Duration(f.latency.Load())/4, maxHeadStart))
}

// await follows the earlier wants of the other holders. It returns the first holder whose state is
// stateStored or stateStalled, and otherwise stateAbsent. The holders are ranked. The first one is
// asked alone, which usually saves the other requests.
func (f *Fetch) await(ctx context.Context, others []peer.ID, r request) (peer.ID, state) {
	if len(others) == 0 {
		return "", stateAbsent
	}
	if reply := f.ask(ctx, others[0], r); reply.endsFollowing() {
		return others[0], reply
	}
	for id, reply := range f.askAll(ctx, others[1:], r) {
		if reply.endsFollowing() {
			return id, reply
		}
	}
	return "", stateAbsent
}

// skipStalled skips the holder that was followed in vain, after this peer has downloaded the block
// but not stored it. If any holder has the block, it may have come from there, which proves
// nothing.
func (f *Fetch) skipStalled(ctx context.Context, followed peer.ID, c cid.Cid) {
	defer f.co.checks.Add(-1)
	if f.co.checks.Add(1) > maxChecks {
		return
	}
	stalled := []peer.ID{followed}
	for id, reply := range f.askAll(ctx, f.others(ctx), request{cid: c}) {
		switch reply {
		case stateStored:
			return
		case stateStalled:
			stalled = append(stalled, id)
		}
	}
	for _, id := range stalled {
		f.co.beginSkip(id)
	}
}

// askAll asks holders side by side, and yields their final replies as they arrive.
func (f *Fetch) askAll(ctx context.Context, holders []peer.ID,
	r request) iter.Seq2[peer.ID, state] {
	type reply struct {
		from  peer.ID
		state state
	}
	return func(yield func(peer.ID, state) bool) {
		var calls sync.WaitGroup
		defer calls.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		replies := make(chan reply, len(holders))
		for _, id := range holders {
			calls.Go(func() { replies <- reply{id, f.ask(ctx, id, r)} })
		}
		for range holders {
			if next := <-replies; !yield(next.from, next.state) {
				return
			}
		}
	}
}

// followTimeout returns how long this fetch waits for a download of another holder.
func (f *Fetch) followTimeout() time.Duration {
	own := cmp.Or(time.Duration(f.latency.Load()), maxFollow)
	return min(max(followFactor*own, stallTime), maxFollow)
}

// ask repeats a request while the holder wants the block. It skips a holder that fails.
func (f *Fetch) ask(ctx context.Context, id peer.ID, r request) state {
	downloadingSince := time.Now()
	for began := time.Now(); time.Since(began) < maxFollow; {
		timed, cancel := context.WithTimeout(ctx, callTimeout)
		reply, err := f.co.follow.Call(timed, id, r)
		cancel()
		if err != nil {
			if ctx.Err() == nil {
				f.co.beginSkip(id)
			}
			return stateAbsent
		}
		switch {
		case reply == statePending:
			downloadingSince = time.Now()
		case reply != stateDownloading:
			return reply
		case time.Since(downloadingSince) > f.followTimeout():
			return stateStalled
		}
	}
	return stateStalled
}
