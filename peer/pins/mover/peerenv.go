package mover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/pins/replication"
)

const (
	// copyCheckTimeout is how long a member may take to complete its copy before it replies.
	copyCheckTimeout = 250 * time.Millisecond
	// measureTimeout bounds the measurement of one page of pins.
	measureTimeout = 5 * time.Minute
	// maxStuck bounds the reply about the pins that do not fit on a member.
	maxStuck = 4096
)

// PeerOptions name the parts of a peer. All are required.
type PeerOptions struct {
	Link       link.Members
	Consensus  *consensus.Consensus
	Members    *members.Membership
	Policy     *replication.Policy
	Holdings   *holdings.Holdings
	Reconciler *reconcile.Reconciler
	Node       *ipfs.LocalPins
	Maintainer ipfs.Maintainer
	LostAfter  func() time.Duration // see ClusterState
}

// PeerEnv is the Env of a running peer. State must not be called concurrently.
type PeerEnv struct {
	o            PeerOptions
	estimate     *link.Method[[]clusterapi.Cid, []uint64]
	size         *link.Method[[]clusterapi.Cid, []uint64]
	missingBytes *link.Method[[][]clusterapi.Cid, []*uint64]
	stuck        *link.Method[struct{}, []clusterapi.Cid]

	cached ClusterState // the replication policy as last read, with its revision
}

// NewPeerEnv returns the Env of a peer, and serves the requests of other members' movers.
func NewPeerEnv(o PeerOptions) *PeerEnv {
	p := &PeerEnv{o: o}
	p.estimate = link.NewMethod(o.Link, "/node/pins/weights", measureTimeout,
		p.sizeHandler(o.Node.EstimateSize))
	p.size = link.NewMethod(o.Link, "/node/pins/sizes", measureTimeout,
		p.sizeHandler(func(ctx context.Context, pin clusterapi.Pin) (uint64, error) {
			bytes, _, err := o.Node.Size(ctx, pin, 0)
			return bytes, err
		}))
	p.missingBytes = link.NewMethod(o.Link, "/node/pins/lacks", measureTimeout, p.serveMissingBytes)
	p.stuck = link.NewMethod(o.Link, "/node/pins/stuck", link.CallTimeout,
		func(context.Context, struct{}) ([]clusterapi.Cid, error) {
			return o.Reconciler.StuckPins(maxStuck), nil
		})
	return p
}

// sizeHandler returns a handler that measures the requested pins, if this peer holds them.
func (p *PeerEnv) sizeHandler(measure func(context.Context,
	clusterapi.Pin) (uint64, error)) func(context.Context, []clusterapi.Cid) ([]uint64, error) {
	return func(ctx context.Context, cids []clusterapi.Cid) ([]uint64, error) {
		sizes := make([]uint64, len(cids))
		for i, c := range cids {
			status, err := p.o.Node.Status(ctx, c.Cid)
			if err != nil {
				return nil, err
			}
			pin := clusterapi.PinCid(c)
			switch status {
			case clusterapi.IPFSPinStatusUnpinned:
				continue
			case clusterapi.IPFSPinStatusDirect:
				pin.MaxDepth = 0
			}
			sizes[i], err = measure(ctx, pin)
			if err != nil {
				return nil, err
			}
		}
		return sizes, nil
	}
}

// serveMissingBytes measures groups of pins. It skips the pins that have been removed.
func (p *PeerEnv) serveMissingBytes(ctx context.Context,
	groups [][]clusterapi.Cid) ([]*uint64, error) {
	replies := make([]*uint64, len(groups))
	for i, cids := range groups {
		var pins []clusterapi.Pin
		for _, c := range cids {
			e, err := p.o.Consensus.Local().Entry(ctx, c)
			if err != nil {
				return nil, err
			}
			if e.Pin.Defined() {
				pins = append(pins, e.Pin)
			}
		}
		bytes, known, err := p.o.Maintainer.MissingBytes(ctx, pins)
		if err != nil {
			return nil, err
		}
		if known && len(pins) > 0 { // otherwise this peer's pinset may lag
			replies[i] = &bytes
		}
	}
	return replies, nil
}

// Now implements Env.
func (p *PeerEnv) Now() time.Time { return time.Now() }

// State implements Env.
func (p *PeerEnv) State(ctx context.Context) (ClusterState, error) {
	// Outside a cluster all holders would seem gone.
	if _, err := p.o.Consensus.RaftConfig.Peers(ctx); err != nil {
		return ClusterState{}, err
	}
	if err := p.readPolicy(consensus.WithStale(ctx)); err != nil {
		return ClusterState{}, err
	}
	s := p.cached
	s.LostAfter = p.o.LostAfter()
	var err error
	s.Cluster, err = p.o.Members.Cluster(ctx)
	if err != nil {
		return ClusterState{}, err
	}
	return s, nil
}

// readPolicy reads the policy if it has changed.
func (p *PeerEnv) readPolicy(ctx context.Context) error {
	past, cancel := context.WithCancel(ctx)
	cancel() // so that NextValues does not wait
	revision, err := p.o.Consensus.NextValues(past, space.Policy, p.cached.Revision)
	unchanged := errors.Is(err, context.Canceled)
	if unchanged && p.cached.Revision > 0 {
		return nil
	}
	if err != nil && !unchanged {
		return err
	}
	rules, err := p.o.Policy.All(ctx)
	if err != nil {
		return err
	}
	pace, err := p.o.Policy.Pace(ctx)
	if err != nil {
		return err
	}
	p.cached = ClusterState{Rules: rules, Pace: pace, Revision: revision}
	return nil
}

// Barrier implements Env.
func (p *PeerEnv) Barrier(ctx context.Context) error { return p.o.Consensus.Barrier(ctx) }

// Entries implements Env.
func (p *PeerEnv) Entries(ctx context.Context, after clusterapi.Cid,
	limit int) ([]pinset.Entry, error) {
	return p.o.Consensus.Entries(ctx, after, limit)
}

// AllEverywhere implements Env.
func (p *PeerEnv) AllEverywhere() bool {
	return !slices.ContainsFunc(p.o.Consensus.Totals().Groups,
		func(g pinset.Group) bool { return !g.Template.IsPinEverywhere() })
}

// Commit implements Env.
func (p *PeerEnv) Commit(ctx context.Context, entries []pinset.Entry) (consensus.Commit, error) {
	ops := make([]pinset.Op, len(entries))
	for i, e := range entries {
		ops[i] = e.Op()
	}
	return p.o.Consensus.Commit(ctx, consensus.CommitOptions{Maintenance: true}, ops...)
}

// CheckCopies implements Env.
func (p *PeerEnv) CheckCopies(ctx context.Context, requests []CopyRequest) []CopyReply {
	began := time.Now()
	replies := syncs.Parallel(requests, func(q CopyRequest) CopyReply {
		reply, err := p.o.Holdings.Await(ctx, q.Member,
			reconcile.AwaitRequest{Cid: q.Cid, Index: q.Revision, Timeout: copyCheckTimeout})
		switch {
		case err != nil:
			return CopyReply{}
		case reply.Held:
			return CopyReply{Copy: Held}
		case reply.Full:
			return CopyReply{Copy: Full}
		case reply.Gone:
			return CopyReply{Copy: Unlisted}
		case !reply.Missing:
			return CopyReply{Blocks: reply.Blocks}
		}
		return CopyReply{Copy: Fetching, Blocks: reply.Blocks}
	})
	// A failure may come at once, and the mover would spin.
	if slices.ContainsFunc(replies, func(r CopyReply) bool { return r.Copy == Unknown }) {
		syncs.Sleep(ctx, copyCheckTimeout-time.Since(began))
	}
	return replies
}

// PinSizes implements Env.
func (p *PeerEnv) PinSizes(ctx context.Context, member peer.ID, cids []clusterapi.Cid,
	exact bool) ([]uint64, error) {
	call := p.estimate
	if exact {
		call = p.size
	}
	sizes, err := call.Call(ctx, member, cids)
	if err == nil && len(sizes) != len(cids) {
		err = fmt.Errorf("%s has sent %d sizes for %d pins", member, len(sizes), len(cids))
	}
	return sizes, err
}

// MissingBytes implements Env.
func (p *PeerEnv) MissingBytes(ctx context.Context, member peer.ID,
	groups [][]clusterapi.Cid) ([]*uint64, error) {
	replies, err := p.missingBytes.Call(ctx, member, groups)
	if err == nil && len(replies) != len(groups) {
		err = fmt.Errorf("%s has sent %d sizes for %d groups of pins", member, len(replies), len(groups))
	}
	return replies, err
}

// StuckPins implements Env.
func (p *PeerEnv) StuckPins(ctx context.Context, member peer.ID) ([]clusterapi.Cid, error) {
	return p.stuck.Call(ctx, member, struct{}{})
}

// ForgetDeparted implements Env.
func (p *PeerEnv) ForgetDeparted(ctx context.Context, listed []peer.ID) error {
	return p.o.Members.ForgetDeparted(ctx, listed)
}
