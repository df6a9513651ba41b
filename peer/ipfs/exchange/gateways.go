package exchange

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/weburl"
)

// headStart is how long a gateway waits if another source has sent the session's previous block.
// Otherwise every block would be downloaded from all of them.
const headStart = time.Second

// Gateways are other HTTP gateways, as a source of blocks beside the wider network.
type Gateways struct {
	URLs   []weburl.URL
	Denied func(cid.Cid) bool // no gateway is asked for these blocks
	Logger *slog.Logger
}

// gatewayList is the immutable list of gateways in use.
type gatewayList struct {
	all      []*gateway
	denied   func(cid.Cid) bool
	replaced chan struct{} // closed when another list is in use
}

// UseGateways replaces the gateways, also for the searches that are running. Only one goroutine at
// a time may call it.
func (x *Exchange) UseGateways(o Gateways) {
	old := x.gateways.Load()
	next := &gatewayList{denied: o.Denied, replaced: make(chan struct{})}
	for _, url := range o.URLs {
		if i := slices.IndexFunc(old.all, func(g *gateway) bool { return g.url == url }); i >= 0 {
			next.all = append(next.all, old.all[i])
		} else {
			next.all = append(next.all, newGateway(url, o.Logger))
		}
	}
	if !slices.Equal(old.all, next.all) {
		x.gateways.Store(next)
		close(old.replaced)
	}
}

// gatewaysFor returns the gateways for a fetch, or nil if it must not use any.
func (s *session) gatewaysFor(ctx context.Context) *gatewayList {
	if s.membersOnly || optionsOf(ctx).noGateways {
		return nil
	}
	return s.gateways.Load()
}

// hasGateways reports whether a fetch has a source beside the members and the wider network.
func (s *session) hasGateways(ctx context.Context) bool {
	list := s.gatewaysFor(ctx)
	return list != nil && len(list.all) > 0
}

// fromGateways waits until a gateway sends the block. It returns nil when ctx has ended.
func (s *session) fromGateways(ctx context.Context, c cid.Cid) blocks.Block {
	for ctx.Err() == nil {
		list := s.gatewaysFor(ctx)
		if list == nil {
			<-ctx.Done()
		} else if block := s.fromList(ctx, list, c); block != nil {
			return block
		}
	}
	return nil
}

// fromList asks the gateways side by side. It returns nil when ctx ends or the list is replaced.
func (s *session) fromList(ctx context.Context, list *gatewayList, c cid.Cid) blocks.Block {
	ctx, cancel := context.WithCancel(ctx)
	var requests sync.WaitGroup
	defer requests.Wait()
	defer cancel()
	found := make(chan blocks.Block, len(list.all))
	previous := s.lastExternal.Load()
	for _, g := range list.all {
		requests.Go(func() {
			likely := previous != nil && previous.by == g
			if previous != nil && !likely && !syncs.Sleep(ctx, headStart) {
				return
			}
			if block := g.get(ctx, c, likely, list.denied); block != nil {
				s.lastExternal.Store(&externalFetch{g, time.Now()})
				found <- block
			}
		})
	}
	select {
	case block := <-found:
		return block
	case <-list.replaced:
	case <-ctx.Done():
	}
	return nil
}

// allFromGateways is fromGateways for several blocks, which it sends to out. It returns a function
// that ends the search for one block, and one that runs until ctx ends or no search is left.
func (s *session) allFromGateways(ctx context.Context, cids []cid.Cid,
	out chan<- blocks.Block) (drop func(cid.Cid), run func()) {
	type want struct {
		ctx    context.Context
		cancel context.CancelFunc
	}
	wants := make(map[cid.Cid]want, len(cids))
	for _, c := range cids {
		var w want
		w.ctx, w.cancel = context.WithCancel(ctx)
		wants[c] = w
	}
	find := func(_ context.Context, c cid.Cid) blocks.Block { return s.fromGateways(wants[c].ctx, c) }
	return func(c cid.Cid) { wants[c].cancel() }, func() { s.fetch(ctx, cids, find, out) }
}
