package peer

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/pins"
)

// API is the cluster's interface for the REST API and other clients in this process, with the types
// of IPFS Cluster.
type API struct {
	*pins.Pinset
	*members.Others
	peer *Peer
}

// API returns the cluster's Go API. It belongs to the peer.
func (p *Peer) API() API { return API{p.pinset, p.others, p} }

// Replicated returns the state that all members share. It belongs to the peer.
func (p *Peer) Replicated() *consensus.Consensus { return p.consensus }

// Now returns the time at which pins end, by the clocks of all members.
func (a API) Now() time.Time { return a.peer.Now() }

// Members lists the peers of the cluster.
func (a API) Members(ctx context.Context) ([]peer.ID, error) { return a.peer.consensus.Peers(ctx) }

// Proof returns what a backup needs so that clusters with the same secret can open its values.
func (a API) Proof() ([]byte, error) { return a.peer.secrets.Proof() }

// Accept reports whether this cluster can open the values of a backup with a proof.
func (a API) Accept(ctx context.Context, proof []byte) (bool, error) {
	return a.peer.secrets.Accept(ctx, proof)
}

// RotateSecret gives the cluster a new secret; nil: a random one. It returns the secret, and the
// names of the members that get it when they come back.
func (a API) RotateSecret(ctx context.Context, secret []byte) (_ []byte, late []string, err error) {
	return a.peer.secrets.Rotate(ctx, secret)
}

// PinPath resolves an IPFS or IPNS path and pins its CID.
func (a API) PinPath(ctx context.Context, path string, opts api.PinOptions) (api.Pin, error) {
	c, err := a.peer.connector.Resolve(ctx, path)
	if err != nil {
		return api.Pin{}, err
	}
	return a.Pin(ctx, c, opts)
}

// UnpinPath resolves an IPFS or IPNS path and unpins its CID.
func (a API) UnpinPath(ctx context.Context, path string) (api.Pin, error) {
	c, err := a.peer.connector.Resolve(ctx, path)
	if err != nil {
		return api.Pin{}, err
	}
	return a.Unpin(ctx, c)
}

// PeerAdd makes a peer a member for an operator, even if it was removed before. An unreachable peer
// becomes a member too, and takes part once it runs. Then the result has the reason in its field
// Error.
func (a API) PeerAdd(ctx context.Context, id peer.ID) (*api.ID, error) {
	// Raft's own entry for a new member cannot carry one for the audit log.
	consensus.Describe(ctx, "add the member %s", id)
	if _, err := a.peer.consensus.Commit(ctx, consensus.NoOp()); err != nil {
		return nil, err
	}
	if err := a.peer.others.Forget(ctx, id); err != nil {
		return nil, err
	}
	if err := a.peer.consensus.AddPeer(ctx, id); err != nil {
		return nil, err
	}
	members, err := a.peer.consensus.Peers(ctx)
	if err != nil {
		return nil, err
	}
	added, err := a.peer.ask.id.Ask(ctx, id, struct{}{})
	if err != nil {
		added = api.ID{ID: id, Error: fmt.Sprintf("a member, but not reached: %v", err)}
	}
	added.ClusterPeers = members
	return &added, nil
}
