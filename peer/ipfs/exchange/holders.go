package exchange

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Holders returns the nodes that have a block, among this one and those of the members. It asks
// each member once and transfers no block. Members that are down or too slow are left out.
func (x *Exchange) Holders(ctx context.Context, c cid.Cid) (nodes []peer.ID, err error) {
	here, err := x.blocks.Has(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("look for block %s: %w", c, err)
	}
	if here {
		nodes = append(nodes, x.host.ID())
	}
	if !isRequestable(c) {
		return nodes, nil
	}
	links := x.members.usable(ctx, nil)
	replies := (&session{Exchange: x}).broadcastHas(ctx, c, links)
	silent := make(map[*link]int64, len(links))
	for _, l := range links {
		silent[l] = l.received.Load()
	}
	late := time.NewTicker(idleTimeout)
	defer late.Stop()
	for len(silent) > 0 {
		select {
		case r := <-replies:
			delete(silent, r.from)
			if node := x.members.nodeOf(r.from); node != "" && r.kind == replyPresent {
				nodes = append(nodes, node)
			}
		case <-late.C:
			dropSlow(silent)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nodes, nil
}
