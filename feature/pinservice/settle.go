package pinservice

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

const (
	// settleStep is the number of markers that a run checks. Markers of unavailable content stay for
	// ever, so a run must not check them all.
	settleStep = 100
	// A run takes another step after one that has removed at least minSettled markers. Its cost thus
	// follows the number of finished requests.
	minSettled = settleStep / 20
)

// SettleTask returns the leader task that removes the markers of held CIDs, so that lists need not
// query their peers.
func (s *Service) SettleTask() leadertask.Task {
	return leadertask.Task{Name: "check requested pins", Every: time.Second,
		Spaces: []string{space.PSA}, Do: func(ctx context.Context) (more bool, err error) {
			return s.settle(consensus.WithStale(ctx))
		}}
}

// settle checks the next markers, in rounds. waiting reports whether markers may be left.
func (s *Service) settle(ctx context.Context) (waiting bool, err error) {
	s.round.Lock()
	defer s.round.Unlock()
	waiting = s.round.next != ""
	for {
		markers, err := s.state.ValuesBetween(ctx, markerSpace+s.round.next, markerSpace+"\x7f",
			settleStep)
		if err != nil {
			return true, err
		}
		s.round.next = "" // also after a failure, the next run checks the next markers
		if len(markers) == settleStep {
			s.round.next = markers[settleStep-1].Key[len(markerSpace):] + "\x00"
		}
		settled, err := s.settlePage(ctx, markers)
		waiting = waiting || settled < len(markers) || err != nil
		if err != nil || s.round.next == "" || settled < minSettled {
			return waiting, err
		}
	}
}

// settleRound is the position of settle among the markers.
type settleRound struct {
	sync.Mutex
	next string // the smallest CID that the next step checks; empty at the start of a round
}

// settlePage returns the number of removed markers.
func (s *Service) settlePage(ctx context.Context, markers []pinset.Value) (settled int, _ error) {
	cids, err := markedCids(markers)
	if err != nil {
		return 0, err
	}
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

// isRequested reports whether a CID has a request, in any status.
func (s *Service) isRequested(ctx context.Context, c clusterapi.Cid) (bool, error) {
	requests, err := s.state.ValuesBetween(ctx, indexKeys(c), indexKeys(c)+"\x7f", 1)
	return len(requests) > 0, err
}

func markedCids(markers []pinset.Value) (cids []clusterapi.Cid, err error) {
	cids = make([]clusterapi.Cid, len(markers))
	for i, v := range markers {
		if cids[i], err = clusterapi.DecodeCid(v.Key[len(markerSpace):]); err != nil {
			return nil, fmt.Errorf("%w: note %s: %w", consensus.ErrCorrupt, v.Key, err)
		}
	}
	return cids, nil
}
