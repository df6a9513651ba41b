package bitswapserver

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ipfs/boxo/bitswap/message"
	"github.com/ipfs/boxo/blockstore"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/traffic"
)

const (
	// idleTimeout is how long a stream stays open for further replies.
	idleTimeout = 2 * time.Second
	// The connection manager prefers to keep clients with this tag. The weight is boxo's.
	sendingTag    = "bitswap-sending"
	sendingWeight = 10
)

// errNotQueued keeps a dropped message out of the counts of `bitswap stat`.
var errNotQueued = errors.New("the replies are queued already, or the client's queue is full")

// outbox has a queue and a goroutine for each client that is being served.
type outbox struct {
	host     host.Host
	messages *messageCache
	frames   frameSizer
	budget   *budget
	lifetime context.Context
	cancel   context.CancelFunc
	senders  sync.WaitGroup

	mu         sync.Mutex
	queues     map[peer.ID]*queue
	freePlaces int // of sharedPlaces
}

func newOutbox(ctx context.Context, h host.Host, store blockstore.Blockstore, l Limit) *outbox {
	ctx, cancel := context.WithCancel(ctx)
	return &outbox{host: h, messages: newMessageCache(store, l.Cold), lifetime: ctx, cancel: cancel,
		budget: newBudget(l), queues: map[peer.ID]*queue{}, freePlaces: sharedPlaces}
}

func (o *outbox) close() {
	o.mu.Lock()
	o.cancel()
	o.mu.Unlock()
	o.senders.Wait()
}

func (o *outbox) add(client peer.ID, replies []reply) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.lifetime.Err(); err != nil {
		return err
	}
	q := o.queues[client]
	if q == nil {
		q = newQueue()
		o.queues[client] = q
		o.senders.Go(func() { o.serve(client, q) })
	}
	err := errNotQueued
	for _, r := range replies {
		if q.add(r, &o.freePlaces) {
			err = nil
		}
	}
	return err
}

func (o *outbox) removeCancelled(client peer.ID, wants []message.Entry) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if q := o.queues[client]; q != nil {
		q.removeCancelled(wants)
	}
}

func (o *outbox) removeAll(client peer.ID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if q := o.queues[client]; q != nil {
		q.removeAll()
	}
}

// serve sends a client's replies until it is idle. The queue outlives the stream, whose closing may
// block, so that a client never has two goroutines. Refused replies get a new chance in each round.
func (o *outbox) serve(client peer.ID, q *queue) {
	s := &sender{host: o.host, client: client, messages: o.messages, frames: &o.frames,
		flow: o.budget.Meter.Begin(traffic.Recipient{Client: traffic.Client{Peer: client.String()}})}
	for o.lifetime.Err() == nil && !o.removeIfEmpty(client, q) {
		o.host.ConnManager().TagPeer(client, sendingTag, sendingWeight)
		for d := o.awaitDelivery(s, q); d.replies != nil; d = o.awaitDelivery(s, q) {
			o.hint(q)
			o.deliver(s, q, d)
		}
		s.flow.End()
		s.closeStream()
		o.host.ConnManager().UntagPeer(client, sendingTag)
	}
}

// hint starts the reads of the next cold blocks in a queue. A client gets one message at a time,
// and so would wait for the place once for each large block.
func (o *outbox) hint(q *queue) {
	if !o.budget.Cold.Enabled() {
		return
	}
	o.mu.Lock()
	next := q.takeHints()
	o.mu.Unlock()
	for _, c := range next {
		o.budget.Cold.Hint(o.lifetime, c)
	}
}

// awaitDelivery returns no replies after idleTimeout, or when the outbox closes.
func (o *outbox) awaitDelivery(s *sender, q *queue) delivery {
	for o.lifetime.Err() == nil {
		if d := o.nextDelivery(s, q); d.replies != nil {
			return d
		}
		if !syncs.Await(o.lifetime, q.added, idleTimeout) {
			break
		}
	}
	return delivery{}
}

func (o *outbox) removeIfEmpty(client peer.ID, q *queue) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(q.order) > 0 {
		return false
	}
	delete(o.queues, client)
	o.freePlaces += q.borrowed
	return true
}
