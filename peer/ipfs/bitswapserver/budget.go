package bitswapserver

import (
	"context"
	"sync"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/peer/ipfs/coldread"
)

const (
	// maxPayers bounds the large messages that share the rate. More would all take longer, and would
	// then leave in one burst.
	maxPayers = 4
	// smallMessage is the size up to which a message, such as a HAVE, needs no turn among those.
	smallMessage = 4 << 10
	// maxSpare bounds the bytes that are paid for, and belong to no message.
	maxSpare = maxBlockBytes
)

// Limit says which replies are paced, counted and refused. The zero value limits none.
type Limit struct {
	Meter    *traffic.Meter
	IsMember func(peer.ID) bool // members are exempt
	Cold     *coldread.Reads    // limits and hints the reads of cold blocks

	// Denies reports whether a rule denies a block; nil: there are no rules. It is called only once
	// State, which it needs, has said that the peer knows the rules.
	Denies func(cid.Cid) bool
	State  *peerstate.Tracker
}

// lacksRulesFor reports whether a client must wait, because any block may be denied to it.
func (l Limit) lacksRulesFor(client peer.ID) bool {
	return l.Denies != nil && l.State.Now().Refuses(peerstate.Rules) && !l.IsMember(client)
}

// allows reports whether a client may get a block now, or learn that this peer has it.
func (l Limit) allows(client peer.ID, c cid.Cid) bool {
	return l.Denies == nil || l.IsMember(client) ||
		!l.State.Now().Refuses(peerstate.Rules) && !l.Denies(c)
}

func (l Limit) appliesTo(client peer.ID) bool { return l.Meter.Active() && !l.IsMember(client) }

// budget takes the bytes of a whole message from the meter before the message is read or sent.
// Helia resets a stream on which a message takes ten seconds, so a message cannot be paced itself.
type budget struct {
	Limit
	payers chan struct{} // a semaphore

	mu    sync.Mutex
	spare int // bytes of cancelled and unsent messages, which pay for the next ones
}

func newBudget(l Limit) *budget { return &budget{Limit: l, payers: make(chan struct{}, maxPayers)} }

// pay waits until a message is paid for. It calls price with the bytes paid so far, until that
// returns no more than those, because the client may change its wants meanwhile. It returns the
// errors of [traffic.Flow.Take], and then has paid for nothing.
func (b *budget) pay(ctx context.Context, flow *traffic.Flow, price func(paid int) int) error {
	paid, hasTurn := 0, false
	defer func() {
		b.refund(paid)
		if hasTurn {
			<-b.payers
		}
	}()
	for {
		size := price(paid)
		if size <= paid {
			paid -= size
			return nil
		}
		if size > smallMessage && !hasTurn {
			if err := syncs.Send(ctx, b.payers, struct{}{}); err != nil {
				return err
			}
			hasTurn = true
			continue
		}
		bytes := b.takeSpare(size - paid)
		if bytes == 0 {
			bytes = min(size-paid, b.Meter.Piece())
			flow.Expect(int64(size))
			if err := flow.Take(ctx, bytes); err != nil {
				return err
			}
		}
		paid += bytes
	}
}

func (b *budget) takeSpare(most int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	bytes := min(most, b.spare)
	b.spare -= bytes
	return bytes
}

// refund returns bytes that were paid for and not sent. Otherwise clients that give up early would
// use up the rate and the allowance, and nobody would get a block.
func (b *budget) refund(bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spare = min(b.spare+bytes, maxSpare)
}
