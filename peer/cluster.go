package peer

import (
	"cmp"
	"context"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// memberTimeout bounds a short call to a member.
const memberTimeout = 15 * time.Second

// clusterMethods are the typed calls to other members that implement IPFS Cluster's API.
type clusterMethods struct {
	id         *link.Method[struct{}, clusterapi.ID]
	collect    *link.Method[struct{}, clusterapi.RepoGC]
	erase      *link.Method[struct{}, api.PeerErasure]
	recover    *link.Method[clusterapi.Cid, clusterapi.PinInfo]
	recoverAll *link.Method[struct{}, []clusterapi.PinInfo]
	size       *link.Method[clusterapi.Cid, uint64]
}

func (p *Peer) openMethods(context.Context) error {
	const path = "/node/cluster/"
	a, rpc := p.API(), p.calls.ForClusterRPC(p)
	p.methods = clusterMethods{
		link.NewMethod(rpc, path+"id", memberTimeout,
			func(ctx context.Context, _ struct{}) (clusterapi.ID, error) { return a.ID(ctx), nil }),
		link.NewMethod(rpc, path+"gc", 0,
			func(ctx context.Context, _ struct{}) (clusterapi.RepoGC, error) { return a.RepoGCLocal(ctx) }),
		link.NewMethod(rpc, path+"erase", 0,
			func(ctx context.Context, _ struct{}) (api.PeerErasure, error) {
				return p.eraseLocal(ctx), nil
			}),
		link.NewMethod(rpc, path+"recover", memberTimeout, a.RecoverLocal),
		link.NewMethod(rpc, path+"recover/all", 0,
			func(ctx context.Context, _ struct{}) (all []clusterapi.PinInfo, err error) {
				err = a.RecoverAllLocal(ctx, func(info clusterapi.PinInfo) error {
					all = append(all, info)
					return nil
				})
				return all, err
			}),
		link.NewMethod(p, "/node/pin/size", 0, p.pinset.LocalSize),
	}
	return nil
}

// callAll calls a method on all members. Outside a cluster it fails.
func callAll[Q, A any](ctx context.Context, p *Peer, q *link.Method[Q, A],
	in Q) ([]link.Reply[A], error) {
	if _, err := p.consensus.RaftConfig.Peers(ctx); err != nil {
		return nil, err
	}
	return q.CallAll(ctx, in)
}

// Peers calls f with the description of each member. The description of a member that does not
// respond has its Error field set.
func (a API) Peers(ctx context.Context, f func(clusterapi.ID) error) error {
	replies, err := callAll(ctx, a.peer, a.peer.methods.id, struct{}{})
	for _, reply := range replies {
		if reply.Err != nil {
			reply.Value = clusterapi.ID{ID: reply.ID, Peername: reply.Name, Error: reply.Err.Error()}
		}
		if err := f(reply.Value); err != nil {
			return err
		}
	}
	return err
}

// beginClusterGC returns the function that records a complete collection on all members, so that
// buckets can clear their marks for leftover unencrypted blocks. A failure is only logged.
func (p *Peer) beginClusterGC(ctx context.Context) (record func(complete bool)) {
	done, err := p.pinset.Resources.BeginGC(ctx)
	return func(complete bool) {
		if complete && err == nil {
			err = done()
		}
		if err != nil {
			p.logger.Warn("cannot record the collection for private content", "error", err)
		}
	}
}

// RepoGC collects garbage on the nodes of all members.
func (a API) RepoGC(ctx context.Context) (clusterapi.GlobalRepoGC, error) {
	record := a.peer.beginClusterGC(ctx)
	replies, err := callAll(ctx, a.peer, a.peer.methods.collect, struct{}{})
	complete := err == nil
	all := clusterapi.GlobalRepoGC{PeerMap: make(map[string]clusterapi.RepoGC, len(replies))}
	for _, reply := range replies {
		if reply.Err != nil {
			reply.Value = clusterapi.RepoGC{Peer: reply.ID, Peername: reply.Name,
				Keys: []clusterapi.IPFSRepoGC{}, Error: reply.Err.Error()}
		}
		all.PeerMap[reply.ID.String()] = reply.Value
		complete = complete && reply.Value.Error == "" && !slices.ContainsFunc(reply.Value.Keys,
			func(key clusterapi.IPFSRepoGC) bool { return key.Error != "" })
	}
	record(complete)
	return all, err
}

// Recover retries a failed pin on its holders. Their errors appear in the returned status.
func (a API) Recover(ctx context.Context, c clusterapi.Cid) (clusterapi.GlobalPinInfo, error) {
	members, err := a.Members(ctx)
	if err != nil {
		return clusterapi.GlobalPinInfo{}, err
	}
	// If the pin cannot be read, no holder is asked to retry, and Recover only returns the status.
	if pin, err := a.PinGet(ctx, c); err == nil {
		c = pin.Cid
		holders := slices.DeleteFunc(slices.Clone(members), pin.IsRemotePin)
		syncs.Parallel(holders, func(id peer.ID) error {
			_, err := a.peer.methods.recover.Call(ctx, id, c)
			return err
		})
	}
	status, err := a.Status(ctx, c)
	return status.GlobalPinInfo, err
}

// RecoverAll retries all failed pins on every member, and calls f with the status of each.
func (a API) RecoverAll(ctx context.Context, f func(clusterapi.GlobalPinInfo) error) error {
	replies, err := callAll(ctx, a.peer, a.peer.methods.recoverAll, struct{}{})
	all := make(map[clusterapi.Cid]clusterapi.GlobalPinInfo)
	for _, reply := range replies {
		if reply.Err != nil {
			a.peer.logger.Warn("a member failed to retry its pins", "peer", reply.ID, "error", reply.Err)
		}
		for _, info := range reply.Value {
			pin := all[info.Cid]
			pin.Add(info)
			all[info.Cid] = pin
		}
	}
	for _, pin := range all {
		if err := f(pin); err != nil {
			return err
		}
	}
	return cmp.Or(err, ctx.Err())
}

// RepoGCLocal collects garbage on this peer's node. The collection covers every unpin that any peer
// has acknowledged before the call.
func (a API) RepoGCLocal(ctx context.Context) (clusterapi.RepoGC, error) {
	p := a.peer
	if err := p.DropUnwanted(ctx); err != nil {
		return clusterapi.RepoGC{}, err
	}
	found := clusterapi.RepoGC{Peer: p.ID(), Peername: p.opts.Name, Keys: []clusterapi.IPFSRepoGC{}}
	err := p.Collect(ctx, func(c cid.Cid) error {
		found.Keys = append(found.Keys, clusterapi.IPFSRepoGC{Key: clusterapi.NewCid(c)})
		return nil
	})
	// IPFS Cluster reports a failed collection as an item of Keys, and not as an error of the call.
	if err != nil {
		found.Keys = append(found.Keys, clusterapi.IPFSRepoGC{Error: err.Error()})
	}
	return found, ctx.Err()
}

// RetryMissing asks the cluster again for the pins that this peer lacks. Those that have changed
// after a log index go first.
func (a API) RetryMissing(index uint64) { a.peer.reconciler.RetryMissing(index) }

// RecoverLocal retries a failed or waiting pin on this peer.
func (a API) RecoverLocal(ctx context.Context, c clusterapi.Cid) (clusterapi.PinInfo, error) {
	if _, err := a.PinGet(ctx, c); err != nil {
		return clusterapi.PinInfo{}, err
	}
	return a.peer.reconciler.Recover(ctx, c)
}
