package mover

import (
	"context"
	"errors"
	"fmt"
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
	// askRound is how long a member may take to complete its copy before it answers.
	askRound = 250 * time.Millisecond
	// weighTimeout bounds the measurement of one page of pins.
	weighTimeout = 5 * time.Minute
	// maxStuck bounds the answer about the pins that do not fit on a member.
	maxStuck = 4096
)

// LiveOptions name the parts of a peer. All are required.
type LiveOptions struct {
	Link       link.Members
	Consensus  *consensus.Consensus
	Members    *members.Membership
	Policy     *replication.Policy
	Holdings   *holdings.Holdings
	Reconciler *reconcile.Reconciler
	Node       *ipfs.LocalPins
	Keeper     ipfs.Maintainer
	LostAfter  func() time.Duration // see Situation
}

// Live is the World of a running peer. Look must not be called concurrently.
type Live struct {
	o     LiveOptions
	weigh *link.Method[[]clusterapi.Cid, []uint64]
	size  *link.Method[[]clusterapi.Cid, []uint64]
	lacks *link.Method[[][]clusterapi.Cid, []*uint64]
	stuck *link.Method[struct{}, []clusterapi.Cid]

	known Situation // has the policy at its revision
}

// NewLive returns the world of a peer, and answers the questions of other members' movers.
func NewLive(o LiveOptions) *Live {
	w := &Live{o: o}
	w.weigh = link.NewMethod(o.Link, "/node/pins/weights", weighTimeout, w.each(o.Node.EstimateSize))
	w.size = link.NewMethod(o.Link, "/node/pins/sizes", weighTimeout,
		w.each(func(ctx context.Context, pin clusterapi.Pin) (uint64, error) {
			bytes, _, err := o.Node.Size(ctx, pin, 0)
			return bytes, err
		}))
	w.lacks = link.NewMethod(o.Link, "/node/pins/lacks", weighTimeout, w.answerLacks)
	w.stuck = link.NewMethod(o.Link, "/node/pins/stuck", link.CallTimeout,
		func(context.Context, struct{}) ([]clusterapi.Cid, error) {
			return o.Reconciler.Stuck(maxStuck), nil
		})
	return w
}

// each returns the answer that measures those of some pins that this peer holds.
func (w *Live) each(measure func(context.Context,
	clusterapi.Pin) (uint64, error)) func(context.Context, []clusterapi.Cid) ([]uint64, error) {
	return func(ctx context.Context, cids []clusterapi.Cid) ([]uint64, error) {
		sizes := make([]uint64, len(cids))
		for i, c := range cids {
			status, err := w.o.Node.Status(ctx, c.Cid)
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

// answerLacks measures groups of pins. It skips the pins that have been removed.
func (w *Live) answerLacks(ctx context.Context, groups [][]clusterapi.Cid) ([]*uint64, error) {
	answers := make([]*uint64, len(groups))
	for i, cids := range groups {
		var pins []clusterapi.Pin
		for _, c := range cids {
			e, err := w.o.Consensus.Local().Entry(ctx, c)
			if err != nil {
				return nil, err
			}
			if e.Pin.Defined() {
				pins = append(pins, e.Pin)
			}
		}
		bytes, known, err := w.o.Keeper.MissingBytes(ctx, pins)
		if err != nil {
			return nil, err
		}
		if known && len(pins) > 0 { // otherwise this peer's pinset may lag
			answers[i] = &bytes
		}
	}
	return answers, nil
}

// Now implements World.
func (w *Live) Now() time.Time { return time.Now() }

// Look implements World.
func (w *Live) Look(ctx context.Context) (Situation, error) {
	// Outside a cluster all holders would seem gone.
	if _, err := w.o.Consensus.RaftConfig.Peers(ctx); err != nil {
		return Situation{}, err
	}
	if err := w.readPolicy(consensus.WithStale(ctx)); err != nil {
		return Situation{}, err
	}
	s := w.known
	s.LostAfter = w.o.LostAfter()
	var err error
	s.Cluster, err = w.o.Members.Cluster(ctx)
	if err != nil {
		return Situation{}, err
	}
	return s, nil
}

// readPolicy reads the policy if it has changed.
func (w *Live) readPolicy(ctx context.Context) error {
	past, cancel := context.WithCancel(ctx)
	cancel() // so that NextValues does not wait
	revision, err := w.o.Consensus.NextValues(past, space.Policy, w.known.Revision)
	unchanged := errors.Is(err, context.Canceled)
	if unchanged && w.known.Revision > 0 {
		return nil
	}
	if err != nil && !unchanged {
		return err
	}
	rules, err := w.o.Policy.All(ctx)
	if err != nil {
		return err
	}
	pace, err := w.o.Policy.Pace(ctx)
	if err != nil {
		return err
	}
	w.known = Situation{Rules: rules, Pace: pace, Revision: revision}
	return nil
}

// Barrier implements World.
func (w *Live) Barrier(ctx context.Context) error { return w.o.Consensus.Barrier(ctx) }

// Entries implements World.
func (w *Live) Entries(ctx context.Context, after clusterapi.Cid,
	limit int) ([]pinset.Entry, error) {
	return w.o.Consensus.Entries(ctx, after, limit)
}

// Commit implements World.
func (w *Live) Commit(ctx context.Context, entries []pinset.Entry) (consensus.Commit, error) {
	ops := make([]pinset.Op, len(entries))
	for i, e := range entries {
		ops[i] = e.Op()
	}
	return w.o.Consensus.Commit(ctx, consensus.CommitOptions{Maintenance: true}, ops...)
}

// Ask implements World.
func (w *Live) Ask(ctx context.Context, questions []Question) []Answer {
	began := time.Now()
	answers := syncs.Parallel(questions, func(q Question) Answer {
		reply, err := w.o.Holdings.Await(ctx, q.Member,
			reconcile.AwaitRequest{Cid: q.Cid, Index: q.Revision, Timeout: askRound})
		switch {
		case err != nil:
			return Answer{}
		case reply.Held:
			return Answer{Copy: Held}
		case reply.Full:
			return Answer{Copy: Full}
		case reply.Gone && reply.Error == "":
			return Answer{Copy: Unlisted}
		case !reply.Lacks:
			return Answer{Blocks: reply.Blocks}
		}
		return Answer{Copy: Fetching, Blocks: reply.Blocks}
	})
	for _, answer := range answers {
		if answer.Copy == Unknown { // a failure may come at once, and the mover would spin
			syncs.Sleep(ctx, askRound-time.Since(began))
			break
		}
	}
	return answers
}

// Weigh implements World.
func (w *Live) Weigh(ctx context.Context, member peer.ID, cids []clusterapi.Cid,
	exact bool) ([]uint64, error) {
	question := w.weigh
	if exact {
		question = w.size
	}
	sizes, err := question.Call(ctx, member, cids)
	if err == nil && len(sizes) != len(cids) {
		err = fmt.Errorf("%s has sent %d sizes for %d pins", member, len(sizes), len(cids))
	}
	return sizes, err
}

// Lacks implements World.
func (w *Live) Lacks(ctx context.Context, member peer.ID,
	groups [][]clusterapi.Cid) ([]*uint64, error) {
	answers, err := w.lacks.Call(ctx, member, groups)
	if err == nil && len(answers) != len(groups) {
		err = fmt.Errorf("%s has sent %d sizes for %d groups of pins", member, len(answers), len(groups))
	}
	return answers, err
}

// Stuck implements World.
func (w *Live) Stuck(ctx context.Context, member peer.ID) ([]clusterapi.Cid, error) {
	return w.stuck.Call(ctx, member, struct{}{})
}

// Tidy implements World.
func (w *Live) Tidy(ctx context.Context, listed []peer.ID) error {
	return w.o.Members.ForgetDeparted(ctx, listed)
}
