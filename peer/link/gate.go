package link

import (
	"context"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/syncs"
)

// Gate runs the handlers for requests of other peers, so that Close can cancel and await them.
type Gate struct {
	// ctx is cancelled by Close, which cancels the contexts of the running handlers.
	ctx     context.Context
	cancel  context.CancelFunc
	running syncs.Gate
}

// NewGate returns an open gate. Close must be called.
func NewGate() *Gate {
	g := &Gate{}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

// Run runs the handler f with the operator's rights, because every calling peer knows the cluster
// secret. Close cancels the handler's context. After Close, Run returns ErrClosed.
func (g *Gate) Run(ctx context.Context, f func(context.Context) error) error {
	if !g.running.Enter() {
		return ErrClosed
	}
	defer g.running.Leave()
	ctx, cancel := context.WithCancel(authz.AsOperator(ctx))
	defer cancel()
	defer context.AfterFunc(g.ctx, cancel)()
	return f(ctx)
}

// Close refuses further calls, cancels running ones and waits for them. It may be called twice.
func (g *Gate) Close() {
	g.running.Shut()
	g.cancel()
	g.running.Close()
}
