package peer

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/ask"
	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/peer/compat"
)

// memberTimeout bounds a short call to a member.
const memberTimeout = 15 * time.Second

// questions are the calls of IPFS Cluster's API that need every member.
type questions struct {
	id         *ask.Question[struct{}, api.ID]
	collect    *ask.Question[struct{}, api.RepoGC]
	recover    *ask.Question[api.Cid, api.PinInfo]
	recoverAll *ask.Question[struct{}, []api.PinInfo]
}

func (p *Peer) openQuestions(context.Context) error {
	a := p.API()
	p.ask = questions{
		ask.New(p, "/node/cluster/id", memberTimeout,
			func(ctx context.Context, _ struct{}) (api.ID, error) { return a.ID(ctx), nil }),
		ask.New(p, "/node/cluster/gc", 0,
			func(ctx context.Context, _ struct{}) (api.RepoGC, error) { return a.RepoGCLocal(ctx) }),
		ask.New(p, "/node/cluster/recover", memberTimeout, a.RecoverLocal),
		ask.New(p, "/node/cluster/recover/all", 0,
			func(ctx context.Context, _ struct{}) ([]api.PinInfo, error) {
				return gather(func(out chan<- api.PinInfo) error { return a.RecoverAllLocal(ctx, out) })
			}),
	}
	p.ask.id.Fallback = compat.Call[struct{}, api.ID](p.host, "Cluster", "ID")
	p.ask.collect.Fallback = compat.Call[struct{}, api.RepoGC](p.host, "Cluster", "RepoGCLocal")
	p.ask.recover.Fallback = compat.Call[api.Cid, api.PinInfo](p.host, "PinTracker", "Recover")
	p.ask.recoverAll.Fallback = func(ctx context.Context, id peer.ID,
		_ struct{}) ([]api.PinInfo, error) {
		return gather(func(out chan<- api.PinInfo) error {
			return compat.RecoverAll(ctx, p.host, id, out)
		})
	}
	end, err := compat.Serve(p.host, a, p.consensus.IsMember)
	if err == nil {
		p.onClose("calls of earlier releases", end)
	}
	return err
}

// gather returns the items that send sends. send must close its channel.
func gather[T any](send func(chan<- T) error) (all []T, err error) {
	items := make(chan T)
	var reading sync.WaitGroup
	reading.Go(func() {
		for item := range items {
			all = append(all, item)
		}
	})
	err = send(items)
	reading.Wait()
	return all, err
}

// askAll asks all members. Outside a cluster it fails.
func askAll[Q, A any](ctx context.Context, p *Peer, q *ask.Question[Q, A],
	in Q) ([]ask.Answer[A], error) {
	if _, err := p.consensus.Peers(ctx); err != nil {
		return nil, err
	}
	return q.All(ctx, in)
}

// Peers sends the descriptions of all members and closes out. The description of a member that
// fails has the error.
func (a API) Peers(ctx context.Context, out chan<- api.ID) {
	defer close(out)
	answers, err := askAll(ctx, a.peer, a.peer.ask.id, struct{}{})
	if err != nil {
		a.peer.logger.Error("cannot list the members", "error", err)
	}
	for _, answer := range answers {
		if answer.Err != nil {
			answer.Value = api.ID{ID: answer.ID, Peername: answer.Name, Error: answer.Err.Error()}
		}
		if deliver.To(ctx, out, answer.Value) != nil {
			return
		}
	}
}

// RepoGC collects garbage on the nodes of all members.
func (a API) RepoGC(ctx context.Context) (api.GlobalRepoGC, error) {
	answers, err := askAll(ctx, a.peer, a.peer.ask.collect, struct{}{})
	all := api.GlobalRepoGC{PeerMap: make(map[string]api.RepoGC, len(answers))}
	for _, answer := range answers {
		if answer.Err != nil {
			answer.Value = api.RepoGC{Peer: answer.ID, Peername: answer.Name, Keys: []api.IPFSRepoGC{},
				Error: answer.Err.Error()}
		}
		all.PeerMap[answer.ID.String()] = answer.Value
	}
	return all, err
}

// Recover retries a failed pin on every member. Their errors appear in the returned status.
func (a API) Recover(ctx context.Context, c api.Cid) (api.GlobalPinInfo, error) {
	if pin, err := a.PinGet(ctx, c); err == nil { // else the status below has the error
		c = pin.Cid
	}
	if _, err := askAll(ctx, a.peer, a.peer.ask.recover, c); err != nil {
		return api.GlobalPinInfo{}, err
	}
	status, err := a.Status(ctx, c)
	return status.GlobalPinInfo, err
}

// RecoverAll retries all failed pins on every member. It sends the status of each and closes out.
func (a API) RecoverAll(ctx context.Context, out chan<- api.GlobalPinInfo) error {
	defer close(out)
	answers, err := askAll(ctx, a.peer, a.peer.ask.recoverAll, struct{}{})
	all := make(map[api.Cid]api.GlobalPinInfo)
	for _, answer := range answers {
		if answer.Err != nil {
			a.peer.logger.Warn("a member failed to retry its pins", "peer", answer.ID, "error", answer.Err)
		}
		for _, info := range answer.Value {
			pin := all[info.Cid]
			pin.Add(info)
			all[info.Cid] = pin
		}
	}
	for _, pin := range all {
		if err := deliver.To(ctx, out, pin); err != nil {
			return err
		}
	}
	return cmp.Or(err, ctx.Err())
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
	return a.peer.reconciler.Status(ctx, c)
}

// StatusAllLocal sends the status of all pins on this peer that the filter matches, and closes out.
func (a API) StatusAllLocal(ctx context.Context, filter api.TrackerStatus,
	out chan<- api.PinInfo) error {
	return a.peer.reconciler.StatusAll(ctx, filter, out)
}

// RecoverLocal retries a failed pin on this peer.
func (a API) RecoverLocal(ctx context.Context, c api.Cid) (api.PinInfo, error) {
	if _, err := a.PinGet(ctx, c); err != nil {
		return api.PinInfo{}, err
	}
	return a.peer.reconciler.Recover(ctx, c)
}

// RecoverAllLocal retries all failed pins on this peer, sends their status and closes out.
func (a API) RecoverAllLocal(ctx context.Context, out chan<- api.PinInfo) error {
	return a.peer.reconciler.RecoverAll(ctx, out)
}
