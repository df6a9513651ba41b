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
	lifetime context.Context
	cancel   context.CancelFunc
	senders  sync.WaitGroup

	mu         sync.Mutex
	queues     map[peer.ID]*queue
	freePlaces int // of sharedPlaces
}

func newOutbox(ctx context.Context, h host.Host, store blockstore.Blockstore) *outbox {
	ctx, cancel := context.WithCancel(ctx)
	return &outbox{host: h, messages: newMessageCache(store), lifetime: ctx, cancel: cancel,
		queues: map[peer.ID]*queue{}, freePlaces: sharedPlaces}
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
		q.order = nil
		clear(q.replies)
	}
}

// serve sends a client's replies until it is idle. The queue outlives the stream, whose closing may
// block, so that a client never has two goroutines.
func (o *outbox) serve(client peer.ID, q *queue) {
	s := sender{host: o.host, client: client, messages: o.messages, frames: &o.frames}
	for o.lifetime.Err() == nil && !o.removeIfEmpty(client, q) {
		o.host.ConnManager().TagPeer(client, sendingTag, sendingWeight)
		for batch := o.awaitBatch(q); batch != nil; batch = o.awaitBatch(q) {
			s.send(o.lifetime, batch)
		}
		s.closeStream()
		o.host.ConnManager().UntagPeer(client, sendingTag)
	}
}

// awaitBatch returns nil after idleTimeout, or when the outbox closes.
func (o *outbox) awaitBatch(q *queue) []reply {
	for o.lifetime.Err() == nil {
		o.mu.Lock()
		batch := q.takeBatch()
		o.mu.Unlock()
		if batch != nil {
			return batch
		}
		select {
		case <-q.added:
		case <-o.lifetime.Done():
		case <-time.After(idleTimeout):
			return nil
		}
	}
	return nil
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
