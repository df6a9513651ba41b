package reconcile

import (
	"context"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
)

// Node gives the reconciler the ID, the addresses and the blocks of an IPFS node.
type Node interface {
	ID() peer.ID
	// Addrs returns the node's addresses, each with its ID at the end.
	Addrs() []clusterapi.Multiaddr
	// HasBlock reports whether a block is stored here. It asks no other node.
	HasBlock(context.Context, cid.Cid) (bool, error)
}

// KuboNode returns the Node for a node that [ipfs.Open] has opened.
func KuboNode(node *core.IpfsNode) Node { return kuboNode{node} }

type kuboNode struct{ node *core.IpfsNode }

// ID implements Node.
func (k kuboNode) ID() peer.ID { return k.node.Identity }

// Addrs implements Node.
func (k kuboNode) Addrs() []clusterapi.Multiaddr { return ipfs.Addrs(k.node) }

// HasBlock implements Node.
func (k kuboNode) HasBlock(ctx context.Context, c cid.Cid) (bool, error) {
	return k.node.Blockstore.Has(ctx, c)
}

// LocalPins is the part of [ipfs.LocalPins] that the reconciler uses. The methods are documented
// there.
type LocalPins interface {
	pinReader
	pinWriter
	pinLocks
	fetcher
}

type pinReader interface {
	Status(context.Context, cid.Cid) (clusterapi.IPFSPinStatus, error)
	State(context.Context, clusterapi.Pin) (ipfs.CopyState, error)
	Has(context.Context, clusterapi.Pin) (bool, error)
	Each(context.Context, func(cid.Cid, clusterapi.IPFSPinStatus) error) error
	AllChecked() bool
	Distrust(cid.Cid) bool
}

// pinWriter changes a local pin. The caller holds the CID's lock.
type pinWriter interface {
	Prove(context.Context, clusterapi.Pin) (bool, error)
	IsSingleStoredBlock(context.Context, clusterapi.Pin) (bool, error)
	PinLocally(context.Context, clusterapi.Pin) error
	PinOnto(ctx context.Context, pin clusterapi.Pin, bases ...clusterapi.Cid) error
	Unpin(context.Context, cid.Cid) error
}

// pinLocks keeps other writers away from a local pin, and collections away from blocks.
type pinLocks interface {
	Lock(cid.Cid) (unlock func())
	LockAll(cids []clusterapi.Cid, bases ...clusterapi.Cid) (unlock func())
	HasLockedCids() bool
	Hold(cid.Cid) (release func())
}

type fetcher interface {
	FetchOnto(context.Context, clusterapi.Pin, ipfs.FetchOptions) error
	FetchRoots(context.Context, []cid.Cid)
	Base(ctx context.Context, pin clusterapi.Pin, previous clusterapi.Cid) (clusterapi.Cid, error)
	Below(ctx context.Context, ancestors ...cid.Cid) context.Context
	ReachableMembers() int
}
