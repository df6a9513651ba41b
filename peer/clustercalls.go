package peer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/version"
	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/reconcile"
)

// memberTimeout bounds a short call to a member.
const memberTimeout = 15 * time.Second

// ClusterService answers the calls of other members for the API of IPFS Cluster. It uses the names
// of IPFS Cluster, so that members of earlier versions understand it. The RPC library needs it
// exported.
type ClusterService struct {
	peer *Peer
	gate *link.Gate
}

// ID describes this peer.
func (s *ClusterService) ID(ctx context.Context, _ struct{}, out *api.ID) error {
	return s.gate.Run(ctx, func(ctx context.Context) error { *out = s.peer.API().ID(ctx); return nil })
}

// IDStream is ID for members of earlier versions.
func (s *ClusterService) IDStream(ctx context.Context, _ <-chan struct{}, out chan<- api.ID) error {
	defer close(out)
	return s.gate.Run(ctx, func(ctx context.Context) error {
		return deliver.To(ctx, out, s.peer.API().ID(ctx))
	})
}

// RepoGCLocal collects garbage on this peer's node.
func (s *ClusterService) RepoGCLocal(ctx context.Context, _ struct{}, out *api.RepoGC) error {
	return s.gate.Run(ctx, func(ctx context.Context) (err error) {
		*out, err = s.peer.API().RepoGCLocal(ctx)
		return err
	})
}

// RecoverAllLocal retries the failed pins of this peer, and lists them.
func (s *ClusterService) RecoverAllLocal(ctx context.Context, _ <-chan struct{},
	out chan<- api.PinInfo) error {
	return s.gate.Run(ctx, func(ctx context.Context) error {
		return s.peer.API().RecoverAllLocal(ctx, out)
	})
}

// TrackerService is the part of ClusterService with another name in IPFS Cluster.
type TrackerService struct{ cluster *ClusterService }

// Recover retries one pin.
func (s *TrackerService) Recover(ctx context.Context, c api.Cid, out *api.PinInfo) error {
	return s.cluster.gate.Run(ctx, func(ctx context.Context) (err error) {
		*out, err = s.cluster.peer.API().RecoverLocal(ctx, c)
		return err
	})
}

// BlockService stores the blocks of uploads from members of earlier versions. The RPC library needs
// it exported.
type BlockService struct{ cluster *ClusterService }

// BlockStream stores blocks as they arrive.
func (s *BlockService) BlockStream(ctx context.Context, in <-chan api.NodeWithMeta,
	out chan<- struct{}) error {
	defer close(out)
	return s.cluster.gate.Run(ctx, func(ctx context.Context) error {
		return s.cluster.peer.connector.BlockStream(ctx, in)
	})
}

// openClusterCalls serves ClusterService to the members, and opens the client for theirs.
func (p *Peer) openClusterCalls(ctx context.Context) error {
	cluster := &ClusterService{p, link.NewGate()}
	isMember := func(id peer.ID, _, _ string) bool { return p.consensus.IsTrustedPeer(ctx, id) }
	server := rpc.NewServer(p.host, version.RPCProtocol, rpc.WithAuthorizeFunc(isMember))
	for name, service := range map[string]any{
		"Cluster": cluster, "PinTracker": &TrackerService{cluster},
		"IPFSConnector": &BlockService{cluster},
	} {
		if err := server.RegisterName(name, service); err != nil {
			return fmt.Errorf("register service %s: %w", name, err)
		}
	}
	p.cluster = rpc.NewClientWithServer(p.host, version.RPCProtocol, server)
	p.onClose("cluster service", func() error {
		p.host.RemoveStreamHandler(version.RPCProtocol)
		cluster.gate.Close()
		return nil
	})
	return nil
}

// answer is the answer of one member, or its error.
type answer[T any] struct {
	id   peer.ID
	said T
	err  error
}

// askMembers calls all members concurrently, this peer included.
func askMembers[T any](ctx context.Context, p *Peer, service, method string,
	question any) ([]answer[T], error) {
	members, err := p.consensus.Peers(ctx)
	if err != nil {
		return nil, err
	}
	answers := make([]answer[T], len(members))
	var asked sync.WaitGroup
	for i, id := range members {
		asked.Go(func() {
			answers[i].id = id
			var said T // the client may still write to it after an error
			if answers[i].err = request.Run(ctx, func() error {
				return p.cluster.CallContext(ctx, id, service, method, question, &said)
			}); answers[i].err == nil {
				answers[i].said = said
			}
		})
	}
	asked.Wait()
	return answers, nil
}

// Peers sends the descriptions of all members and closes out. The description of a member that
// fails has the error.
func (a API) Peers(ctx context.Context, out chan<- api.ID) {
	defer close(out)
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	answers, err := askMembers[api.ID](ctx, a.peer, "Cluster", "ID", struct{}{})
	if err != nil {
		a.peer.logger.Error("cannot list the members", "error", err)
		return
	}
	names, _ := a.peer.Names(ctx) // on an error the IDs remain
	for _, answer := range answers {
		if answer.err != nil {
			answer.said = api.ID{ID: answer.id, Peername: names[answer.id], Error: answer.err.Error()}
		}
		if deliver.To(ctx, out, answer.said) != nil {
			return
		}
	}
}

// RepoGC collects garbage on the nodes of all members.
func (a API) RepoGC(ctx context.Context) (api.GlobalRepoGC, error) {
	answers, err := askMembers[api.RepoGC](ctx, a.peer, "Cluster", "RepoGCLocal", struct{}{})
	all := api.GlobalRepoGC{PeerMap: make(map[string]api.RepoGC, len(answers))}
	for _, answer := range answers {
		if answer.err != nil {
			silent := a.peer.others.LastKnown(ctx, answer.id)
			answer.said = api.RepoGC{Peer: answer.id, Peername: silent.PeerName, Keys: []api.IPFSRepoGC{},
				Error: answer.err.Error()}
		}
		all.PeerMap[answer.id.String()] = answer.said
	}
	return all, err
}

// RepoGCLocal collects garbage on this peer's node. It includes everything that was unpinned before
// the call on any peer.
func (a API) RepoGCLocal(ctx context.Context) (api.RepoGC, error) {
	p := a.peer
	if err := p.DropUnwanted(ctx); err != nil {
		return api.RepoGC{}, err
	}
	store, end := p.Collection(p.node.Blockstore)
	defer end()
	found, err := p.connector.Collect(ctx, store)
	found.Peer, found.Peername = p.ID(), p.opts.Name
	return found, err
}

// StatusLocal returns the status of a CID on this peer.
func (a API) StatusLocal(ctx context.Context, c api.Cid) api.PinInfo {
	return reconcile.Tracker{Reconciler: a.peer.reconciler}.Status(ctx, c)
}

// StatusAllLocal sends the status of all pins on this peer that the filter matches, and closes out.
func (a API) StatusAllLocal(ctx context.Context, filter api.TrackerStatus,
	out chan<- api.PinInfo) error {
	return reconcile.Tracker{Reconciler: a.peer.reconciler}.StatusAll(ctx, filter, out)
}

// RecoverLocal retries a failed pin on this peer.
func (a API) RecoverLocal(ctx context.Context, c api.Cid) (api.PinInfo, error) {
	if _, err := a.PinGet(ctx, c); err != nil {
		return api.PinInfo{}, err
	}
	return reconcile.Tracker{Reconciler: a.peer.reconciler}.Recover(ctx, c)
}

// RecoverAllLocal retries all failed pins on this peer, sends their status and closes out.
func (a API) RecoverAllLocal(ctx context.Context, out chan<- api.PinInfo) error {
	return reconcile.Tracker{Reconciler: a.peer.reconciler}.RecoverAll(ctx, out)
}

// Recover retries a failed pin on every member.
func (a API) Recover(ctx context.Context, c api.Cid) (api.GlobalPinInfo, error) {
	if pin, err := a.PinGet(ctx, c); err == nil { // else the status below has the error
		c = pin.Cid
	}
	asking, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	// Errors of members appear in the status below.
	if _, err := askMembers[api.PinInfo](asking, a.peer, "PinTracker", "Recover", c); err != nil {
		return api.GlobalPinInfo{}, err
	}
	status, err := a.Status(ctx, c)
	return status.GlobalPinInfo, err
}

// RecoverAll retries all failed pins on every member. It sends the status of each and closes out.
func (a API) RecoverAll(ctx context.Context, out chan<- api.GlobalPinInfo) error {
	defer close(out)
	members, err := a.peer.consensus.Peers(ctx)
	if err != nil {
		return err
	}
	nothing := make(chan struct{})
	close(nothing)
	recovered, failures := make(chan api.PinInfo), make(chan []error, 1)
	go func() {
		failures <- a.peer.cluster.MultiStream(ctx, members, "Cluster", "RecoverAllLocal",
			nothing, recovered)
	}()
	all := make(map[api.Cid]api.GlobalPinInfo)
	for info := range recovered {
		pin := all[info.Cid]
		pin.Add(info)
		all[info.Cid] = pin
	}
	for i, err := range <-failures {
		if err != nil {
			a.peer.logger.Warn("a member does not try its pins again", "peer", members[i], "error", err)
		}
	}
	for _, pin := range all {
		if err := deliver.To(ctx, out, pin); err != nil {
			return err
		}
	}
	return ctx.Err()
}
