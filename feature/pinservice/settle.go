package pinservice

import (
	"context"
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// SettleTask returns the leader task that removes the markers of held CIDs, so that lists need not
// query their peers.
func (s *Service) SettleTask() leadertask.Task {
	return leadertask.Task{Name: "check requested pins", Every: time.Second,
		Spaces: []string{space.PSA}, Do: func(ctx context.Context) (more bool, err error) {
			return s.settle(consensus.WithStale(ctx))
		}}
}

// settle checks all CIDs with a marker. waiting reports whether markers are left.
func (s *Service) settle(ctx context.Context) (waiting bool, err error) {
	err = s.eachMarker(ctx, func(cids []clusterapi.Cid, markers []pinset.Value) error {
		settled, err := s.settlePage(ctx, cids, markers)
		waiting = waiting || settled < len(markers)
		return err
	})
	return waiting || err != nil, err
}

// settlePage returns the number of removed markers.
func (s *Service) settlePage(ctx context.Context, cids []clusterapi.Cid,
	markers []pinset.Value) (settled int, err error) {
	found, err := s.summaries(ctx, cids)
	if err != nil {
		return 0, err
	}
	var ops []pinset.Op
	for i, v := range markers {
		switch {
		case len(v.Data) > 0:
			done, err := s.releaseReplaced(ctx, cids[i], v)
			if err != nil {
				return settled, err
			}
			if done {
				settled++
			}
		case found[i].Safe() || !found[i].Pinned:
			ops = append(ops, pinset.DelValueOp(v.Key).IfRevision(v.Revision))
		}
	}
	if len(ops) == 0 {
		return settled, nil
	}
	// a marker that has changed is kept
	_, err = s.state.Commit(ctx, consensus.CommitOptions{}, ops...)
	return settled + len(ops), err
}

// summaries returns the status of each CID's pin, evaluated against the copies that its requests
// ask for.
func (s *Service) summaries(ctx context.Context,
	cids []clusterapi.Cid) ([]pinstatus.Summary, error) {
	found, err := s.cluster.Summaries(ctx, cids)
	if err != nil {
		return nil, err
	}
	for i := range found {
		entry, err := s.state.Local().Entry(ctx, cids[i])
		if err != nil {
			return nil, err
		}
		requested := entry.Without(func(c pinset.Claim) bool { return !isRequest(c) })
		found[i].EnoughCopies = requested.Pin.ReplicationFactorMax
	}
	return found, nil
}

// releaseReplaced removes the claims of replaced requests, unless their successor is pending.
func (s *Service) releaseReplaced(ctx context.Context, c clusterapi.Cid,
	marker pinset.Value) (done bool, err error) {
	successor, err := clusterapi.DecodeCid(string(marker.Data))
	if err != nil {
		return false, fmt.Errorf("%w: note %s: %w", consensus.ErrCorrupt, marker.Key, err)
	}
	if pending, err := s.isPending(ctx, successor); err != nil || pending {
		return false, err
	}
	err = s.change(ctx, func(d *draft) error {
		cd, err := d.forCID(c)
		if err != nil {
			return err
		}
		return d.dropReplaced(cd)
	})
	return err == nil, err
}

// isPending reports whether a CID has a marker, or is requested but not held for any request.
func (s *Service) isPending(ctx context.Context, c clusterapi.Cid) (bool, error) {
	// Read the requests first. A replacement removes one and adds the marker in the same commit.
	requested, err := s.isRequested(ctx, c)
	if err != nil {
		return false, err
	}
	marker, err := s.markers.Get(ctx, c.String())
	if err != nil || marker.Revision != 0 || !requested {
		return marker.Revision != 0, err
	}
	entry, err := s.state.Local().Entry(ctx, c)
	if err != nil || !slices.ContainsFunc(entry.Claims, isRequest) {
		return true, err
	}
	found, err := s.summaries(ctx, []clusterapi.Cid{c})
	if err != nil {
		return false, err
	}
	return !found[0].Safe(), nil
}

// eachMarker calls f with pages of markers and their CIDs.
func (s *Service) eachMarker(ctx context.Context,
	f func([]clusterapi.Cid, []pinset.Value) error) error {
	return eachValue(ctx, s.state, markerSpace, markerSpace+"\x7f", func(markers []pinset.Value) error {
		cids := make([]clusterapi.Cid, len(markers))
		for i, v := range markers {
			c, err := clusterapi.DecodeCid(v.Key[len(markerSpace):])
			if err != nil {
				return fmt.Errorf("%w: note %s: %w", consensus.ErrCorrupt, v.Key, err)
			}
			cids[i] = c
		}
		return f(cids, markers)
	})
}
