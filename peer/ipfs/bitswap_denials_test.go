package ipfs

import (
	"sync"
	"testing"
	"time"

	pb "github.com/ipfs/boxo/bitswap/message/pb"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/test/testkit"
)

// openDenying opens a node that denies the CIDs in the returned map.
func openDenying(t *testing.T, state *peerstate.Tracker) (*core.IpfsNode, *sync.Map) {
	t.Helper()
	denied := new(sync.Map)
	node, err := Open(t.Context(), Options{Dir: t.TempDir(), CloseTimeout: 10 * time.Second,
		BuildConfig: buildConfig(), State: state,
		Denies: func(c cid.Cid) bool { _, found := denied.Load(c); return found }})
	testkit.Must(t, err)
	t.Cleanup(func() { closeNode(t, node) })
	return node, denied
}

// Only members get a denied block.
func TestBitswapRefusesDeniedBlocks(t *testing.T) {
	node, denied := openDenying(t, peerstate.New(peerstate.Ready))
	// The reply to a want-have for a small block is the block itself.
	cids := append(addRandomBlocks(t, node, 1, 4<<10), addRandomBlocks(t, node, 1, 100)...)
	for _, c := range cids {
		denied.Store(c, true)
	}
	for _, kind := range []pb.Message_Wantlist_WantType{wantBlock, pb.Message_Wantlist_Have} {
		stranger := newBitswapClient(t, node, bsnet.ProtocolBitswap)
		allowed := addRandomBlocks(t, node, 1, 100)
		stranger.ask(t, kind, append(allowed, cids...)...)
		stranger.await(t, "missing", cids...)
		stranger.await(t, "block", allowed[0])
	}
	member := newBitswapClient(t, node, bsnet.ProtocolBitswap)
	members, err := Members(node)
	testkit.Must(t, err)
	members.Admit(member.host.ID(), "")
	member.ask(t, wantBlock, cids...)
	member.await(t, "block", cids...)
}

// A want waits until the peer knows the rules, and a new rule covers the queued wants.
func TestBitswapAppliesRulesToEarlierWants(t *testing.T) {
	state := peerstate.New(peerstate.CatchingUp)
	node, denied := openDenying(t, state)
	early := addRandomBlocks(t, node, 2, 4<<10)
	c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
	c.ask(t, wantBlock, early...)
	c.await(t, "missing", early...)
	denied.Store(early[0], true)
	c.replies.Clear()
	state.Set(peerstate.State{Phase: peerstate.Ready})
	c.await(t, "block", early[1])
	c.await(t, "missing", early[0])
}
