package pinservice

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/proxy/fault"
)

// create commits a request and its claim.
func (s *Service) create(ctx context.Context, pin Pin) (request, error) {
	var made request
	err := s.change(ctx, func(d *draft) error {
		made = request{newRequestID(time.Now()), consensus.OwnerOf(ctx).Name, pin}
		return d.add(made)
	})
	if err != nil {
		return made, fmt.Errorf("commit request for %s: %w", pin.Cid, err)
	}
	return made, nil
}

// replace replaces a request atomically. It returns errNoRequest for an unknown ID.
func (s *Service) replace(ctx context.Context, id requestID, pin Pin) (request, error) {
	var made request
	err := s.change(ctx, func(d *draft) error {
		old, err := s.findOwn(d.ctx, id)
		if err != nil {
			return err
		}
		made = request{newRequestID(time.Now()), old.account, pin}
		if err := d.remove(old, pin.Cid); err != nil {
			return err
		}
		return d.add(made)
	})
	if err != nil {
		return made, fmt.Errorf("replace request %s: %w", id, err)
	}
	return made, nil
}

// remove deletes a request and its claim. It returns errNoRequest for an unknown ID.
func (s *Service) remove(ctx context.Context, id requestID) error {
	err := s.change(ctx, func(d *draft) error {
		old, err := s.findOwn(d.ctx, id)
		if err != nil {
			return err
		}
		return d.remove(old, api.CidUndef)
	})
	if err != nil {
		return fmt.Errorf("end request %s: %w", id, err)
	}
	return nil
}

var errNoRequest = fault.Errorf(http.StatusNotFound, "there is no such request")

// findOwn is find for a request that the owner of ctx may see and change. Other requests count
// as missing.
func (s *Service) findOwn(ctx context.Context, id requestID) (record, error) {
	r, err := s.find(ctx, id)
	if err == nil && !r.isOf(consensus.OwnerOf(ctx)) {
		return record{}, errNoRequest
	}
	return r, err
}

// isOf reports whether an owner may see and change the request.
func (r request) isOf(who consensus.Owner) bool {
	return who.May(consensus.Change, consensus.AClaim, r.account)
}

// find reads a request.
func (s *Service) find(ctx context.Context, id requestID) (record, error) {
	v, err := s.state.Value(ctx, request{id: id}.key())
	if errors.Is(err, state.ErrNotFound) {
		return record{}, errNoRequest
	}
	if err != nil {
		return record{}, err
	}
	r, err := decodeRecord(v)
	if err == nil && r.id != id {
		err = errNoRequest // another request with the same timestamp
	}
	if err != nil {
		return record{}, err
	}
	return s.owned(ctx, r)
}

// owned decodes the rest of a record. Earlier releases stored the account only in the claim, and
// only if it had a quota.
func (s *Service) owned(ctx context.Context, r record) (record, error) {
	r, err := r.whole()
	if err != nil || r.account != consensus.Anybody {
		return r, err
	}
	pin, err := s.state.Local().Entry(ctx, r.pin.Cid)
	for _, c := range pin.Claims {
		if c.Owner == r.owner() {
			r.account = consensus.AccountOf(c)
		}
	}
	return r, err
}

// HandOver gives the requests of an account to another one, and counts them. Their claims move with
// the account's other pins.
func (s *Service) HandOver(ctx context.Context, from string,
	to consensus.Owner) (moved int, err error) {
	const atOnce = 32 // a log entry fits this many requests of the largest size
	err = s.eachRecord(ctx, query{}, func(page []record) error {
		for some := range slices.Chunk(page, atOnce) {
			n, err := s.handOver(ctx, some, from, to.Name)
			if moved += n; err != nil {
				return err
			}
		}
		return nil
	})
	return moved, err
}

func (s *Service) handOver(ctx context.Context, some []record, from, to string) (n int, err error) {
	err = s.change(ctx, func(d *draft) error {
		for _, r := range some {
			r, err := s.find(d.ctx, r.id)
			if err == nil && r.account == from {
				r.account = to
				err = d.store(r.request, r.revision)
			}
			if err != nil && !errors.Is(err, errNoRequest) {
				return err
			}
		}
		n = len(d.ops)
		return nil
	})
	return n, err
}

// change commits the draft that build completes.
func (s *Service) change(ctx context.Context, build func(*draft) error) error {
	_, err := s.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		pins, err := s.state.Pins(ctx)
		if err != nil {
			return nil, err
		}
		d := &draft{Service: s, ctx: ctx, pins: pins}
		if err := build(d); err != nil {
			return nil, err
		}
		return d.finish()
	})
	return err
}

// draft collects the operations of one atomic change.
type draft struct {
	*Service
	ctx  context.Context
	pins consensus.PinReader
	ops  []pinset.Op
	cids []*cidDraft
}

// store stores a request, provided the record under its timestamp is at this revision.
func (d *draft) store(r request, revision uint64) error {
	data, err := r.encode()
	if err != nil {
		return err
	}
	if len(data) > pinset.MaxValueBytes {
		return fault.Errorf(http.StatusRequestEntityTooLarge,
			"the request has %d bytes; the limit is %d", len(data), pinset.MaxValueBytes)
	}
	d.ops = append(d.ops, pinset.SetValueOp(r.key(), data).IfRevision(revision))
	return nil
}

func (d *draft) add(r request) error {
	on, err := d.on(r.pin.Cid)
	if err != nil {
		return err
	}
	on.made = append(on.made, r)
	d.ops = append(d.ops, pinset.SetValueOp(r.indexKey(), nil))
	return d.store(r, 0)
}

func (d *draft) remove(r record, successor api.Cid) error {
	on, err := d.on(r.pin.Cid)
	if err != nil {
		return err
	}
	on.ended, on.successor = append(on.ended, r.request), successor
	d.ops = append(d.ops, pinset.DelValueOp(r.key()).IfRevision(r.revision),
		pinset.DelValueOp(r.indexKey()))
	refusal, err := d.refused.Get(d.ctx, r.owner())
	if refusal.Revision != 0 {
		d.ops = append(d.ops, d.refused.Delete(refusal))
	}
	return err
}
