package exchange

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/syncs"
	store "github.com/underlay/underlay/peer/ipfs/blocks"
)

const (
	// idleTimeout and bulkIdleTimeout bound the wait for a silent member. Then the next one is asked,
	// and finally the wider network. Bulk fetches wait longer if no other member has the block,
	// because a busy member is no reason to ask the network.
	idleTimeout     = 300 * time.Millisecond
	bulkIdleTimeout = 3 * time.Second
	// window is the number of blocks that one call fetches concurrently, and so holds in memory.
	window = 32
	// batchSize is the number of blocks after which the wider network is asked for the missing ones.
	batchSize = 128
)

// session fetches related blocks. It first asks the member that supplied the previous one.
type session struct {
	*Exchange
	lifetime   context.Context // ends the session; nil: it serves a single call
	preferred  atomic.Pointer[link]
	tooLarge   sync.Map                       // has the CIDs of the blocks that a member cannot send
	unreadable sync.Map                       // by CID, a member that has sent replyCannotRead
	outside    atomic.Pointer[networkSession] // nil until needed, as in most sessions
	ranking    ranking
}

// network returns the session's access to the wider network.
func (s *session) network() *networkSession {
	if s.outside.Load() == nil {
		s.outside.CompareAndSwap(nil, newNetworkSession(s.lifetime, s.Exchange))
	}
	return s.outside.Load()
}

// endCall ends a session that serves a single call.
func (s *session) endCall() {
	if n := s.outside.Load(); n != nil && s.lifetime == nil {
		n.close()
	}
}

// GetBlock implements exchange.Fetcher.
func (s *session) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if block := s.fromCluster(ctx, c); block != nil {
		return block, nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if _, ok := s.tooLarge.Load(c); ok { // the wider network has even lower limits
		return nil, store.TooLargeError{Cid: c}
	}
	if err := s.checkReadable(ctx, c); err != nil {
		return nil, err
	}
	ctx, rejoin := blockhash.LeaveGroup(ctx)
	defer rejoin()
	defer s.endCall()
	return s.download(ctx, c)
}

// GetBlocks implements exchange.Fetcher. It stores members' blocks before it returns them, several
// at a time. The caller, which would store them one by one, then finds them already stored.
func (s *session) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		defer s.endCall()
		var searches sync.WaitGroup
		defer searches.Wait()
		for part := range slices.Chunk(s.withoutOwnCold(cids), batchSize) {
			if ctx.Err() != nil {
				return
			}
			absent := slices.DeleteFunc(s.fetch(ctx, part, s.fromCluster, out),
				func(c cid.Cid) bool { return s.checkReadable(ctx, c) != nil })
			if len(absent) > 0 {
				searches.Go(func() { s.searchAll(ctx, absent, out) })
			}
		}
	}()
	return out, nil
}

// fetch gets blocks with find, sends them to out and returns the missing ones.
func (s *session) fetch(ctx context.Context, cids []cid.Cid,
	find func(context.Context, cid.Cid) blocks.Block, out chan<- blocks.Block) (absent []cid.Cid) {
	var (
		workers sync.WaitGroup
		next    atomic.Int64
		mu      sync.Mutex
	)
	for range min(window, len(cids)) {
		workers.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= len(cids) {
					return
				}
				block := find(ctx, cids[i])
				if block == nil {
					mu.Lock()
					absent = append(absent, cids[i])
					mu.Unlock()
					continue
				}
				_ = s.blocks.Put(ctx, block)    // the caller gets the same error when it stores the block
				_ = syncs.Send(ctx, out, block) // the loop checks ctx
			}
		})
	}
	workers.Wait()
	return absent
}

// queryMembers returns the block if a member has it, or nil. If no member is likely to have it, one
// is asked for the block and the others whether they have it. If the first sends nothing for
// idleTimeout, the block comes from any other member that has it.
func (s *session) queryMembers(ctx context.Context, c cid.Cid) blocks.Block {
	if !isRequestable(c) {
		return nil
	}
	preferred := s.preferred.Load()
	links := s.members.usable(ctx, preferred)
	if len(links) == 0 {
		return nil
	}
	first, others := links[0], links[1:]
	var survey <-chan callResult
	if first != preferred {
		survey = s.broadcastHas(ctx, c, others)
	}
	firstReply := make(chan callResult, 1)
	first.call(ctx, request{kindGet, c}, firstReply)
	r, received, replied := first.await(ctx, firstReply, func() time.Duration { return idleTimeout })
	if block := s.accept(ctx, c, r); block != nil || ctx.Err() != nil {
		return block
	}
	if survey == nil {
		survey = s.broadcastHas(ctx, c, others)
	}
	silent := make(map[*link]int64, len(links))
	for _, l := range others {
		silent[l] = l.received.Load()
	}
	if !replied {
		silent[first] = received
	}
	return s.fromAny(ctx, c, first, silent, firstReply, survey)
}

// fromAny returns the block from the first link, or from a surveyed member that has it. silent has
// the links without a reply yet, and how often each has sent something.
func (s *session) fromAny(ctx context.Context, c cid.Cid, first *link, silent map[*link]int64,
	firstReply, survey <-chan callResult) blocks.Block {
	late := time.NewTimer(longestTimeout(silent))
	defer late.Stop()
	for len(silent) > 0 {
		var r callResult
		select {
		case r = <-firstReply:
		case r = <-survey:
		case <-late.C:
			dropSlow(silent)
			late.Reset(longestTimeout(silent))
			continue
		case <-ctx.Done():
			return nil
		}
		delete(silent, r.from)
		block := s.accept(ctx, c, r)
		if r.err == nil && r.kind == replyPresent {
			block = s.get(ctx, c, r.from)
		}
		if block != nil {
			if received, waits := silent[first]; waits {
				first.markSlow(received)
			}
			return block
		}
	}
	return nil
}

// longestTimeout returns how long the slowest of the links may be silent.
func longestTimeout(silent map[*link]int64) (longest time.Duration) {
	for l := range silent {
		longest = max(longest, l.timeout())
	}
	return longest
}

// dropSlow removes the links that have sent nothing since the last check, and marks them as slow.
func dropSlow(silent map[*link]int64) {
	for l, before := range silent {
		received := l.received.Load()
		silent[l] = received
		if received == before {
			l.markSlow(received)
			delete(silent, l)
		}
	}
}

// broadcastHas asks members whether they have a block. Each sends one reply.
func (s *session) broadcastHas(ctx context.Context, c cid.Cid, links []*link) <-chan callResult {
	replies := make(chan callResult, len(links))
	for _, l := range links {
		l.call(ctx, request{kindHas, c}, replies)
	}
	return replies
}

// get asks one member for the block. It returns nil if the member does not have it, fails or is too
// slow.
func (s *session) get(ctx context.Context, c cid.Cid, l *link) blocks.Block {
	replies := make(chan callResult, 1)
	l.call(ctx, request{kindGet, c}, replies)
	r, received, replied := l.await(ctx, replies, l.timeout)
	if !replied && ctx.Err() == nil {
		l.markSlow(received)
	}
	return s.accept(ctx, c, r)
}

// accept returns the block of a reply, or nil if it has none.
func (s *session) accept(ctx context.Context, c cid.Cid, r callResult) blocks.Block {
	sender := r.from
	if r.kind == replyCold {
		r, sender = s.fromCold(ctx, c, r), r.from.cold
	}
	switch {
	case r.kind == replyTooLarge:
		s.tooLarge.Store(c, true)
	case r.kind == replyCannotRead && ctx.Err() == nil:
		s.unreadable.Store(c, r.from.member)
	}
	if r.err != nil || r.kind != replyBlock {
		return nil
	}
	block, err := verify(ctx, c, r.data)
	if err != nil {
		sender.failStream(err)
		return nil
	}
	if scratch := s.scratchOf(ctx); scratch != nil && len(r.data) >= minScratch {
		scratch.block = block
	}
	s.preferred.Store(r.from)
	return block
}
