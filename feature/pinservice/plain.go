package pinservice

import (
	"context"
	"errors"
	"hash/fnv"
	"net/http"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

// This file shows the caller's plain claims as read-only requests, for Options.AllPins. A plain
// claim belongs directly to an account, and was made through another API or by an adoption.

// plainRecord returns a plain claim in the form of a record.
func plainRecord(p clusterapi.Pin) record {
	pin := Pin{Cid: p.Cid, Name: p.Name, Origins: p.Origins, Meta: p.Metadata}
	return record{request: request{pin: pin}, claimed: claimTime(p)}
}

// claimTime returns the creation time of a plain claim. Pins store whole seconds, and clients page
// by this time, so they would skip pins of the same second. The fraction is therefore a hash of the
// CID: it separates these pins, and is the same for every page and on every peer.
func claimTime(p clusterapi.Pin) time.Time {
	hash := fnv.New64a()
	hash.Write(p.Cid.Bytes())
	return time.Unix(max(p.Timestamp.Unix(), 0), int64(hash.Sum64()%uint64(time.Second))).UTC()
}

// searchPlain adds the matching plain claims. Without a filter by CID it reads all of them.
func (l *listing) searchPlain(ctx context.Context) error {
	own, err := l.state.PinsOf(ctx, authz.OwnerOf(ctx).Name)
	if err != nil {
		return err
	}
	add := func(pins []clusterapi.Pin) error {
		var page []record
		for _, p := range pins {
			if r := plainRecord(p); l.q.includes(r.claimed) && l.q.matchesPin(r.pin) {
				page = append(page, r)
			}
		}
		return l.addWithStatus(ctx, page, l.q.statuses)
	}
	if len(l.q.cids) == 0 {
		return consensus.EachPage(ctx, own, listPage, consensus.AllPins, add)
	}
	var pins []clusterapi.Pin
	for _, c := range l.q.cids {
		switch p, err := own.Get(ctx, c); {
		case err == nil:
			pins = append(pins, p)
		case !errors.Is(err, state.ErrNotFound):
			return err
		}
	}
	return add(pins)
}

// findPlain returns the caller's plain claim on the CID in id, or errNoRequest.
func (s *Service) findPlain(ctx context.Context, id string) (record, error) {
	c, err := parse.CID(id)
	if err != nil || !s.allPins {
		return record{}, errNoRequest
	}
	own, err := s.state.PinsOf(ctx, authz.OwnerOf(ctx).Name)
	if err != nil {
		return record{}, err
	}
	p, err := own.Get(ctx, clusterapi.NewCid(c))
	if errors.Is(err, state.ErrNotFound) {
		return record{}, errNoRequest
	}
	if err != nil {
		return record{}, err
	}
	return plainRecord(p), nil
}

// refusePlain returns the error for a change of a plain claim, or errNoRequest if id names none.
func (s *Service) refusePlain(ctx context.Context, id string) error {
	r, err := s.findPlain(ctx, id)
	if err != nil {
		return err
	}
	return fault.Errorf(http.StatusForbidden, "%[1]s was not pinned through the pinning service, "+
		"which only lists it; use POST /pins/%[1]s or DELETE /pins/%[1]s of the REST API", r.pin.Cid)
}
