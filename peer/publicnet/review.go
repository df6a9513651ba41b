package publicnet

import (
	"context"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p-kad-dht/amino"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs"
)

// This file reports announcements, and repeats the late ones.
//
// Promise: the time of an announcement is when a record was sent to an outside node. Not promised:
// that the receivers keep a record. Check tests that.

const (
	firstReview = 15 * time.Second
	reviewEvery = 30 * time.Minute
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
	before := cid.NewSet()
	forgotten := time.Time{}
	regular := time.NewTimer(firstReview)
	defer regular.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-absent:
			_, err = s.review(ctx)
		case <-regular.C:
			regular.Reset(reviewEvery)
			before, err = s.countOverdue(ctx, before)
		}
		if err == nil && time.Since(forgotten) > dueAfter {
			forgotten = time.Now()
			err = ipfs.ForgetAnnounced(ctx, s.o.Node, time.Now().Add(-forgetAfter))
		}
		if err != nil && ctx.Err() == nil {
			s.o.Logger.Warn("cannot review the announcements of pins", "error", err)
		}
	}
}

// countOverdue runs a review, and counts the late roots that were late before too.
func (s *Service) countOverdue(ctx context.Context, before *cid.Set) (late *cid.Set, err error) {
	late, err = s.review(ctx)
	overdue := int64(0)
	for _, c := range late.Keys() {
		if before.Has(c) {
			overdue++
		}
	}
	s.overdue.Store(overdue)
	return late, err
}

// review queues this member's late content, and returns its roots. That includes the content of
// absent members, and pins that arrived just before a restart.
func (s *Service) review(ctx context.Context) (*cid.Set, error) {
	late := cid.NewSet()
	consider := func(j job, isAnnouncer func(cid.Cid) bool) error {
		at, err := ipfs.LastAnnounced(ctx, s.o.Node, j.root)
		if err == nil && time.Since(at) >= dueAfter && isAnnouncer(j.root) {
			late.Add(j.root)
			s.backlog.add(j)
		}
		return err
	}
	if s.strategy.files {
		for _, root := range s.Trees(ctx) {
			if err := consider(job{root, tree}, cid.Cid.Defined); err != nil {
				return late, err
			}
		}
	}
	if !s.strategy.roots {
		return late, nil
	}
	return late, s.o.Pins.Each(ctx, func(c cid.Cid, status clusterapi.IPFSPinStatus) error {
		return consider(s.pinJob(c, status), s.Announces)
	})
}
