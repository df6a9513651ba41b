package exchange

import (
	"bufio"
	"context"
	"fmt"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// MaxOffer is the size of the largest block that is sent without a request.
	MaxOffer = 32 << 10
	// maxOffers bounds the offers that wait to be sent to a member, or to be stored.
	maxOffers = 64
)

// Offer sends a small block to the members with these fallback hosts, or, if there are none, to all
// but the edges. It saves them a request, and promises nothing: it never waits, and drops the block
// for a member that is slow or full.
func (x *Exchange) Offer(block blocks.Block, to []peer.ID) {
	if !isRequestable(block.Cid()) || len(block.RawData()) > MaxOffer {
		return
	}
	m := x.members
	m.mu.Lock()
	defer m.mu.Unlock()
	for node, other := range m.known {
		if len(to) == 0 && !m.edges[node] || slices.Contains(to, other.id) {
			other.route().offers.offer(block)
		}
	}
}

// offer queues a block on the open stream. Without one it opens a stream for later offers.
func (l *link) offer(block blocks.Block) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.openPipe != nil:
		l.openPipe.offer(block)
	case !l.closed && !l.inCooldown():
		l.running.Go(func() { _, _ = l.pipe(context.Background()) }) // a failure pauses the link
	}
}

func (p *pipe) offer(block blocks.Block) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.offers) < maxOffers {
		p.offers = append(p.offers, block)
		p.signal()
	}
}

func writeOffer(w *bufio.Writer, block blocks.Block) error {
	if err := writeRequest(w, request{kindOffer, block.Cid()}); err != nil {
		return err
	}
	return writeReply(w, reply{kind: replyBlock, data: block.RawData()})
}

// readOffer reads and verifies the block that follows a request of kindOffer.
func readOffer(in *bufio.Reader, r request) (blocks.Block, error) {
	a, err := readReply(in, kindGet, false)
	if err != nil {
		return nil, noEOF(err)
	}
	if a.kind != replyBlock || len(a.data) > MaxOffer {
		return nil, fmt.Errorf("%w: an offer of %d bytes", errMalformed, len(a.data))
	}
	return verify(context.Background(), r.cid, a.data)
}

// storeOffers stores offered blocks as kept blocks, since a pin will soon ask for them. It also
// starts to sync them, so that the disk works while the pin is committed. After an error the pin
// fetches or syncs them again, and reports the error if it persists.
func (x *Exchange) storeOffers(ctx context.Context, offered []blocks.Block) {
	if x.blocks.PutMany(ctx, offered) != nil {
		return
	}
	// Offers queue up only on a busy peer, where the syncs of other pins soon cover them.
	if len(offered) == 1 && x.sync != nil && x.server.syncing.CompareAndSwap(false, true) {
		x.server.running.Go(func() {
			defer x.server.syncing.Store(false)
			_ = x.sync(ctx)
		})
	}
	_ = x.bitswap.NotifyNewBlocks(ctx, offered...) // fails only when the node closes
}
