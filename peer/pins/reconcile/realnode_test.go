package reconcile

import (
	"path/filepath"
	"slices"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// realNode is a node of kubo on loopback.
type realNode struct {
	Node
	*ipfs.LocalPins
	kubo *core.IpfsNode
	t    testing.TB
}

// newRealRig makes a reconciler on a real node and the real clock. It does not run yet.
func newRealRig(t testing.TB) (*rig, realNode) {
	t.Helper()
	kubo := ipfstest.Open(t, filepath.Join(t.TempDir(), "ipfs"), func(conf *kuboconfig.Config) error {
		conf.Datastore.HashOnRead = true // because the tests damage blocks
		return nil
	})
	pins, err := ipfs.NewLocalPins(kubo, reach.Rule{})
	testkit.Must(t, err)
	node := realNode{KuboNode(kubo), pins, kubo, t}
	return newRigOn(t, node, func() {}), node
}

func (n realNode) store(nodes ...ipld.Node) {
	n.t.Helper()
	testkit.Must(n.t, n.kubo.DAG.AddMany(n.t.Context(), nodes))
}

func (n realNode) remove(block ipld.Node) {
	n.t.Helper()
	testkit.Must(n.t, n.kubo.Blockstore.DeleteBlock(n.t.Context(), block.Cid()))
}

func (n realNode) connect(role nodeRole, nodes []ipld.Node) (store func(...ipld.Node)) {
	n.t.Helper()
	remote := realNode{kubo: ipfstest.New(n.t), t: n.t}
	if role == asMember {
		n.admit(remote)
		remote.admit(n)
	}
	remote.store(nodes...)
	testkit.Must(n.t, n.kubo.PeerHost.Connect(n.t.Context(),
		peer.AddrInfo{ID: remote.kubo.Identity, Addrs: remote.kubo.PeerHost.Addrs()}))
	return remote.store
}

func (n realNode) admit(member realNode) {
	members, err := ipfs.Members(n.kubo)
	testkit.Must(n.t, err)
	members.Admit(member.kubo.Identity, "")
}

func (n realNode) isSearched(c cid.Cid) bool {
	return slices.Contains(n.kubo.Bitswap.GetWantlist(), c)
}

func (n realNode) damage(node ipld.Node) (mend func()) {
	n.t.Helper()
	write := func(data []byte) {
		block, err := blocks.NewBlockWithCid(data, node.Cid())
		testkit.Must(n.t, err)
		n.remove(node)
		testkit.Must(n.t, n.kubo.Blockstore.Put(n.t.Context(), block))
	}
	write([]byte("damaged"))
	return func() { write(node.RawData()) }
}

func (n realNode) collect() { ipfstest.Collect(n.t, n.kubo, n.LocalPins) }
