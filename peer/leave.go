package peer

import (
	"context"
	"time"
)

// handoverLimit bounds the transfer of leadership.
const handoverLimit = 3 * time.Second

// Yield hands over leadership if this peer has it, so that the cluster keeps a leader when this
// peer stops. The peer stays a member and may lead again. Yield blocks until another peer leads,
// for some seconds at most.
func (p *Peer) Yield(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, handoverLimit)
	defer cancel()
	return p.consensus.Handover(ctx)
}

// openLeaving hands over leadership at Close, so that the others need no election.
func (p *Peer) openLeaving(context.Context) error {
	p.onClose("leadership", func() error {
		if err := p.Yield(context.Background()); err != nil {
			p.logger.Warn("could not hand over leadership; the others will elect a leader", "error", err)
		}
		return nil
	})
	return nil
}
