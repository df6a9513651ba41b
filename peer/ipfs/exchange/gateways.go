package exchange

import (
	"context"
	"log/slog"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/weburl"
)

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
