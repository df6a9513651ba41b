package exchange

import (
	"context"
	"testing"
	"time"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/network/bsnet"

	"github.com/underlay/underlay/test/testkit"
)

// A session of bitswap drops a peer that is missing many blocks in a row. If that was its only one,
// it sends no want for a further block.
func TestSessionWithoutPeersIsRevived(t *testing.T) {
	t.Parallel()
	for way, fetch := range fetchers() {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			here, there, list := newNode(t), newNode(t), makeBlocks(40, 100)
			for _, n := range []*node{here, there} {
				n.Exchange.bitswap = bitswap.New(t.Context(), bsnet.NewFromIpfsHost(n.host), nil, n.store)
			}
			testkit.Connect(t, here.host, there.host)
			there.put(t, list[:2]...)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			session := here.NewSession(ctx)
			if _, err := session.GetBlock(ctx, list[0].Cid()); err != nil {
				t.Fatal(err)
			}
			briefly, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
			defer cancel()
			absent, _ := session.GetBlocks(briefly, cidsOf(list[2:]))
			<-absent
			if err := fetch(ctx, session, list[1].Cid()); err != nil {
				t.Error(err)
			}
		})
	}
}
