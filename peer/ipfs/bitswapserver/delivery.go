package bitswapserver

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/traffic"
)

// delivery is the content of one message.
type delivery struct {
	replies []reply
	paid    bool // the budget has paid for it
}

// nextDelivery removes the next message from a queue, or returns no replies. It may wait for the
// rate, and holds no lock and no data meanwhile.
func (o *outbox) nextDelivery(s *sender, q *queue) delivery {
	waits := o.budget.lacksRulesFor(s.client)
	if !waits && !o.budget.appliesTo(s.client) {
		o.mu.Lock()
		defer o.mu.Unlock()
		return delivery{replies: q.takeBatch()}
	}
	if !waits && o.budget.Meter.Admits(traffic.WithoutKey) {
		var batch []reply
		err := o.pay(s, q, func(paid int) int {
			o.mu.Lock()
			defer o.mu.Unlock()
			_, size := q.nextBatch()
			if size <= paid {
				batch = q.takeBatch()
			}
			return size
		})
		if !errors.Is(err, traffic.ErrSpent) {
			return delivery{replies: batch, paid: true}
		}
	}
	// The engine may have queued replies after the client's disconnection, and these would stay.
	if !s.isConnected() {
		o.removeAll(s.client)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return delivery{replies: q.refuseBatch()}
}

// pay is budget.pay, until the client disconnects or the outbox closes.
func (o *outbox) pay(s *sender, q *queue, price func(paid int) int) error {
	ctx, cancel := context.WithCancel(o.lifetime)
	defer cancel()
	o.mu.Lock()
	q.cancelWait = cancel
	o.mu.Unlock()
	began := time.Now()
	err := o.budget.pay(ctx, &s.flow, price)
	s.closeIdleStream(time.Since(began))
	return err
}

// deliver sends one message. It retries once on a new stream, because the client may have ended the
// old one. Then it drops the message, because the client refuses it or is gone.
func (o *outbox) deliver(s *sender, q *queue, d delivery) {
	size := 0
	for _, r := range d.replies {
		size += r.size()
	}
	for retries := 1; ; retries-- {
		o.refuseDenied(s.client, d.replies)
		written, err := s.send(o.lifetime, d.replies)
		if d.paid && written < size {
			o.budget.refund(size - written)
		}
		if err == nil || errors.Is(err, errNoStream) || retries == 0 {
			return
		}
		if d.paid && (!s.isConnected() || o.pay(s, q, func(int) int { return size }) != nil) {
			return
		}
	}
}

// refuseDenied changes the replies about denied blocks to dontHave. It is the last step before a
// message is encoded, so a rule also covers the wants that are older.
func (o *outbox) refuseDenied(client peer.ID, replies []reply) {
	for i, r := range replies {
		if r.kind != dontHave && !o.budget.allows(client, r.cid) {
			replies[i] = reply{cid: r.cid, kind: dontHave}
		}
	}
}
