package publicnet

import (
	"context"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p-kad-dht/amino"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// This file reports announcements, and repeats the late ones.
//
// Promise: the time of an announcement is when a record was sent to an outside node. Not promised:
// that the receivers keep a record. Check tests that.

const (
	firstReview = 15 * time.Second
	// The pause after a review is pauseFactor times its work, within these bounds.
	minReviewPause, maxReviewPause = 30 * time.Minute, 4 * time.Hour
	pauseFactor                    = 50
	// reviewPatience is how long a review waits for room in the backlog. After that it only counts.
	reviewPatience = 10 * time.Minute
	// dueAfter is the age at which an announcement is late. It leaves half a day to act.
	dueAfter    = amino.DefaultProvideValidity - 12*time.Hour
	forgetAfter = 7 * 24 * time.Hour
)

type pinRequest struct {
	Cid clusterapi.Cid `json:"cid"`
}

// Announcements returns the last announcement of a block by each member that has announced it, or
// should.
func (s *Service) Announcements(ctx context.Context,
	c clusterapi.Cid) ([]*api.Announcement, error) {
	replies, err := s.announcedMethod.CallAll(ctx, pinRequest{c})
	if err != nil {
		return nil, err
	}
	all := []*api.Announcement{}
	for _, a := range replies {
		if a.Err != nil {
			a.Value = &api.Announcement{Error: a.Err.Error()}
		}
		if a.Value != nil {
			a.Value.Peer = a.ID.String()
			a.Value.PeerName = a.Name
			all = append(all, a.Value)
		}
	}
	return all, nil
}

// announcement returns this member's last announcement of a block, or nil if there is none and
// announcing it is not this member's task.
func (s *Service) announcement(ctx context.Context, pin pinRequest) (*api.Announcement, error) {
	c := pin.Cid.Cid
	at, err := ipfs.LastAnnounced(ctx, s.o.Node, c)
	switch {
	case err != nil:
		return nil, err
	case !at.IsZero():
		return &api.Announcement{At: at, Until: at.Add(amino.DefaultProvideValidity)}, nil
	case s.strategy.reprovides && s.strategy.roots && s.Announces(c):
		return &api.Announcement{}, nil
	}
	return nil, nil
}

// serveReviews reviews the announcements regularly, and when a member goes away, until ctx ends.
func (s *Service) serveReviews(ctx context.Context, absent <-chan struct{}) {
	r := &reviewer{Service: s, patience: reviewPatience, late: new(dags.Visits)}
	defer func() { r.late.Close() }()
	forgotten := time.Time{}
	regular := time.NewTimer(firstReview)
	defer regular.Stop()
	ctx, loop := loops.Start(ctx, "review the announcements", loops.Long)
	defer loop.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-absent:
			loop.Begin()
			err = r.review(ctx, func(cid.Cid) error { return nil })
		case <-regular.C:
			loop.Begin()
			began := time.Now()
			err = r.countOverdue(ctx)
			work := time.Since(began) - r.waited
			regular.Reset(min(max(pauseFactor*work, minReviewPause), maxReviewPause))
		}
		if err == nil && time.Since(forgotten) > dueAfter {
			forgotten = time.Now()
			err = ipfs.ForgetAnnounced(ctx, s.o.Node, time.Now().Add(-forgetAfter))
		}
		loop.Fail(err)
		loop.End()
		if err != nil && ctx.Err() == nil {
			s.o.Logger.Warn("cannot review the announcements of pins", "error", err)
		}
	}
}

// reviewer runs one review at a time. Its memory does not grow with the pins.
type reviewer struct {
	*Service
	patience time.Duration
	late     *dags.Visits  // the late roots of the latest regular review
	waited   time.Duration // how long the latest review has waited for the backlog
}

// countOverdue runs a review, and counts the late roots that were late before too.
func (r *reviewer) countOverdue(ctx context.Context) error {
	before, overdue := r.late, int64(0)
	defer before.Close()
	r.late = &dags.Visits{Dir: r.o.Node.Repo.Path()}
	err := r.review(ctx, func(root cid.Cid) error {
		if added, err := r.late.Add(root); !added {
			return err
		}
		wasLate, err := before.Has(root)
		if wasLate {
			overdue++
		}
		return err
	})
	r.overdue.Store(overdue)
	return err
}

// review queues this member's late content, and calls found with each root. That includes the
// content of absent members, and pins that arrived just before a restart. It goes at the pace of
// the backlog. If that stalls, the rest is left for the next review.
func (r *reviewer) review(ctx context.Context, found func(cid.Cid) error) error {
	r.waited = 0
	stalled := false
	consider := func(j job, isAnnouncer func(cid.Cid) bool) error {
		at, err := ipfs.LastAnnounced(ctx, r.o.Node, j.root)
		if err != nil || time.Since(at) < dueAfter || !isAnnouncer(j.root) {
			return err
		}
		stalled = stalled || !r.enqueue(ctx, j)
		return found(j.root)
	}
	if r.strategy.files {
		for _, root := range r.Trees(ctx) {
			if err := consider(job{root, tree}, cid.Cid.Defined); err != nil {
				return err
			}
		}
	}
	if !r.strategy.roots {
		return nil
	}
	return r.o.Pins.Each(ctx, func(c cid.Cid, status clusterapi.IPFSPinStatus) error {
		return consider(r.pinJob(c, status), r.Announces)
	})
}

// enqueue adds a job to the backlog once that has room, and reports whether it did.
func (r *reviewer) enqueue(ctx context.Context, j job) bool {
	began := time.Now()
	hasRoom := r.backlog.awaitRoom(ctx, r.patience)
	r.waited += time.Since(began)
	if hasRoom {
		r.backlog.add(j)
	}
	return hasRoom
}
