package peer

import (
	"context"
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs-cluster/ipfs-cluster/version"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/secrets"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// API is the cluster's interface for the REST API and other clients in this process, with the types
// of IPFS Cluster. Most methods are those of the embedded parts.
type API struct {
	*pins.Pinset
	*holdings.Holdings
	*reconcile.Reconciler
	*members.Membership
	*secrets.Secrets
	peer *Peer
}

// Members lists the peers of the cluster.
func (a API) Members(ctx context.Context) ([]peer.ID, error) {
	return a.peer.consensus.RaftConfig.Peers(ctx)
}

// PinPath resolves an IPFS or IPNS path and pins its CID.
func (a API) PinPath(ctx context.Context, w pins.Write, path string,
	opts clusterapi.PinOptions) (clusterapi.Pin, error) {
	c, err := a.peer.connector.Resolve(ctx, path)
	if err != nil {
		return clusterapi.Pin{}, err
	}
	return a.PinWith(ctx, w, c, opts)
}

// UnpinPath resolves an IPFS or IPNS path and unpins its CID.
func (a API) UnpinPath(ctx context.Context, path string) (clusterapi.Pin, error) {
	c, err := a.peer.connector.Resolve(ctx, path)
	if err != nil {
		return clusterapi.Pin{}, err
	}
	return a.Unpin(ctx, c)
}

// PeerAdd adds a member at an operator's request, even if it was removed before. An unreachable
// peer is added too, and takes part once it runs; the result's Error field then says why it could
// not be reached.
func (a API) PeerAdd(ctx context.Context, id peer.ID) (*clusterapi.ID, error) {
	// A change of raft's membership cannot carry an audit log entry, so commit that entry separately,
	// with a no-op.
	authz.Describe(ctx, "add the member %s", id)
	if _, err := a.peer.consensus.Commit(ctx, consensus.CommitOptions{},
		consensus.NoOp()); err != nil {
		return nil, err
	}
	if err := a.peer.members.Book.ClearRemoval(ctx, id); err != nil {
		return nil, err
	}
	if err := a.peer.consensus.AddPeer(ctx, id); err != nil {
		return nil, err
	}
	members, err := a.peer.consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return nil, err
	}
	added, err := a.peer.methods.id.Call(ctx, id, struct{}{})
	if err != nil {
		added = clusterapi.ID{ID: id, Error: fmt.Sprintf("a member, but not reached: %v", err)}
	}
	added.ClusterPeers = members
	return &added, nil
}

// ID describes this peer.
func (a API) ID(ctx context.Context) clusterapi.ID {
	p := a.peer
	// Outside a cluster Peers fails, and the description lists no members.
	members, _ := p.consensus.RaftConfig.Peers(ctx)
	id := clusterapi.ID{
		ID: p.ID(), Peername: p.opts.Name, Addresses: ipfs.FullAddrs(p.ID(), p.host.Addrs()),
		ClusterPeers: members, ClusterPeersAddresses: []clusterapi.Multiaddr{},
		Version: version.Version.String(), RPCProtocolVersion: version.RPCProtocol,
		IPFS: clusterapi.IPFSID{ID: p.node.Identity, Addresses: ipfs.Addrs(p.node)},
	}
	if members == nil {
		id.ClusterPeers = []peer.ID{}
	}
	for _, m := range members {
		if m != p.ID() {
			id.ClusterPeersAddresses = append(id.ClusterPeersAddresses,
				ipfs.FullAddrs(m, p.host.Peerstore().Addrs(m))...)
		}
	}
	return id
}

// Version returns the version of IPFS Cluster whose clients this peer supports.
func (a API) Version() string { return version.Version.String() }

// BandwidthByProtocol returns the traffic of each protocol on the private network. HTTP calls that
// replace IPFS Cluster's RPC calls are reported under the name of its RPC protocol.
func (a API) BandwidthByProtocol() clusterapi.BandwidthByProtocol {
	all := make(clusterapi.BandwidthByProtocol)
	traffic := a.peer.bandwidth.GetBandwidthByProtocol()
	a.peer.calls.MoveClusterTraffic(traffic, version.RPCProtocol)
	for id, s := range traffic {
		all[id] = clusterapi.Bandwidth{TotalIn: s.TotalIn, TotalOut: s.TotalOut, RateIn: s.RateIn,
			RateOut: s.RateOut}
	}
	return all
}

// Status returns the status of a CID on every member, pinned or not.
func (a API) Status(ctx context.Context, c clusterapi.Cid) (pinstatus.Status, error) {
	pin, err := a.PinGet(ctx, c)
	if errors.Is(err, state.ErrNotFound) {
		return a.UnpinnedStatus(ctx, c)
	}
	if err != nil {
		return pinstatus.Status{}, err
	}
	found, err := a.StatusOf(ctx, []clusterapi.Pin{pin}, clusterapi.TrackerStatusUndefined)
	if err != nil {
		return pinstatus.Status{}, err
	}
	return *found[0], nil
}

// Totals returns the number of pins for each set of holders, from this peer's copy of the pinset.
func (a API) Totals() pinset.Totals { return a.peer.consensus.Totals() }

// AppliedEntry returns a pin from this peer's copy of the pinset, whichever account owns it.
func (a API) AppliedEntry(ctx context.Context, c clusterapi.Cid) (pinset.Entry, error) {
	return a.peer.consensus.Local().Entry(ctx, c)
}

// BacklogAt waits until this peer has applied the log up to the given index, and returns the pins
// that are assigned to this peer but not stored yet.
func (a API) BacklogAt(ctx context.Context, q reconcile.BacklogQuery) (reconcile.Backlog, error) {
	p := a.peer
	if err := p.consensus.WaitApplied(ctx, q.Index); err != nil {
		return reconcile.Backlog{}, fmt.Errorf("wait for log entry %d: %w", q.Index, err)
	}
	return p.reconciler.Backlog(ctx, q)
}

// CandidatesAt waits like BacklogAt, and then calls [reconcile.Reconciler.Candidates].
func (a API) CandidatesAt(ctx context.Context, index uint64,
	filter clusterapi.TrackerStatus) (cids []clusterapi.Cid, known bool, _ error) {
	if err := a.peer.consensus.WaitApplied(ctx, index); err != nil {
		return nil, false, fmt.Errorf("wait for log entry %d: %w", index, err)
	}
	cids, known = a.peer.reconciler.Candidates(filter)
	return cids, known, nil
}
