package pinservice

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/fault"
)

// create commits a request and its claim.
func (s *Service) create(ctx context.Context, pin Pin) (request, error) {
	var made request
	err := s.change(ctx, func(d *draft) error {
		made = request{newRequestID(time.Now()), authz.OwnerOf(ctx).Name, pin}
		return d.add(made)
	})
	if err != nil {
		return made, fmt.Errorf("commit request for %s: %w", pin.Cid, err)
	}
	return made, nil
}

// replace replaces a request atomically. It returns errNoRequest for an unknown ID. The request's
// account pays for the new claim, even if an administrator makes it.
func (s *Service) replace(ctx context.Context, id requestID, pin Pin) (request, error) {
	var made request
	build := func(d *draft) error {
		old, err := s.findRemovable(d.ctx, id)
		if err != nil {
			return err
		}
		if old.account != authz.Anybody {
			if err := pins.CheckPayer(d.payer, s.owner(old.account)); err != nil {
				return err
			}
		}
		made = request{newRequestID(time.Now()), old.account, pin}
		if err := d.remove(old, pin.Cid); err != nil {
			return err
		}
		return d.add(made)
	}
	if err := s.change(ctx, build); err != nil {
		return made, fmt.Errorf("replace request %s: %w", id, err)
	}
	return made, nil
}

// remove deletes a request and its claim. It returns errNoRequest for an unknown ID.
func (s *Service) remove(ctx context.Context, id requestID) error {
	err := s.change(ctx, func(d *draft) error {
		old, err := s.findRemovable(d.ctx, id)
		if err != nil {
			return err
		}
		return d.remove(old, clusterapi.CidUndef)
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
	if err := authz.CheckOwner(ctx); err != nil {
		return record{}, err
	}
	r, err := s.find(ctx, id)
	if err == nil && !r.ownedBy(authz.OwnerOf(ctx)) {
		return record{}, errNoRequest
	}
	return r, err
}

// findRemovable is findOwn for a request that is to be deleted or replaced. Clients delete all that
// a search finds, and an administrator's search finds the requests of all accounts.
func (s *Service) findRemovable(ctx context.Context, id requestID) (record, error) {
	r, err := s.findOwn(ctx, id)
	if err == nil && !authz.Removes(ctx, r.account) {
		return record{}, fault.Errorf(http.StatusForbidden, "it belongs to somebody else; "+
			"\"underlay pin rm %s\" removes only your own pins; %w", r.pin.Cid, authz.ErrNeedsAllOwners)
	}
	return r, err
}

// ownedBy reports whether an owner may see and change the request.
func (r request) ownedBy(who authz.Owner) bool {
	return who.May(authz.Change, authz.KindClaim, r.account)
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
	return s.withAccount(ctx, r)
}

// withAccount decodes the rest of a record. Releases before 0.3 stored the account only in the
// claim, and only if it had a quota.
func (s *Service) withAccount(ctx context.Context, r record) (record, error) {
	r, err := r.decodeRest()
	if err != nil || r.account != authz.Anybody {
		return r, err
	}
	pin, err := s.state.Local().Entry(ctx, r.pin.Cid)
	for _, c := range pin.Claims {
		if c.Owner == r.owner() {
			r.account = authz.AccountOf(c)
		}
	}
	return r, err
}
