package pinservice

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/proxy/fault"
)

// This file implements pins.Resource.

// Kind implements pins.Resource.
func (*Service) Kind() pins.Kind {
	return pins.Kind{Name: "requests", Singular: "a request of the pinning service",
		ClaimPrefix: authz.ForRequest}
}

// Roots implements pins.Resource. It includes failed requests, which have lost their claims.
func (s *Service) Roots(ctx context.Context, f func(pins.Root) error) error {
	return s.eachRecord(ctx, query{}, perItem(func(r record) error {
		r, err := r.decodeRest()
		if err != nil {
			return err
		}
		return f(pins.Root{Cid: r.pin.Cid, Account: r.account, Owner: r.owner(), Name: r.pin.Name})
	}))
}

// Needs implements pins.Resource. An unpin may remove the claim of a request, which then has the
// status failed.
func (*Service) Needs(context.Context, pinset.Claim) error { return nil }

// RestoreRules implements restore.RuleProvider. It names the requests, and keeps their claims.
func (s *Service) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	rules := restore.DescribeOnly(func(key string, data []byte) (kind, name string) {
		if !strings.HasPrefix(key, recordSpace) {
			return "", ""
		}
		r, _ := splitRecord(pinset.Value{Key: key, Data: data}) // a damaged record has no name
		return "pinning requests", r.pin.Name
	}, space.PSA)
	rules.Needs = s.hasRequest
	return rules, nil
}

// hasRequest reports whether a claim has a request. An unreadable request counts.
func (s *Service) hasRequest(ctx context.Context, c pinset.Claim) bool {
	id, ok := parseRequestID(strings.TrimPrefix(c.Owner, authz.ForRequest))
	if !ok || !isRequest(c) {
		return false
	}
	_, err := s.find(consensus.WithStale(ctx), id)
	return !errors.Is(err, errNoRequest)
}

// HandOver gives the requests of an account to another one, and counts them. Their claims move with
// the account's other pins.
func (s *Service) HandOver(ctx context.Context, from string,
	to authz.Owner) (moved int, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return 0, err
	}
	const batchSize = 32 // a log entry fits this many requests of the largest size
	err = s.eachRecord(ctx, query{}, func(page []record) error {
		for some := range slices.Chunk(page, batchSize) {
			n, err := s.handOver(ctx, some, from, to.Name)
			moved += n
			if err != nil {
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

// change commits the draft that build completes. The owner of ctx pays, unless build names another
// payer with pins.CheckPayer.
func (s *Service) change(ctx context.Context, build func(*draft) error) error {
	return pins.FollowPayer(authz.OwnerOf(ctx), func(payer authz.Owner) error {
		_, err := s.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
			return (&draft{Service: s, ctx: ctx, payer: payer}).decide(build)
		}, consensus.CommitOptions{Payer: &payer})
		return err
	})
}

// draft collects the operations of one atomic change.
type draft struct {
	*Service
	ctx   context.Context
	payer authz.Owner
	pins  consensus.PinReader
	ops   []pinset.Op
	cids  []*cidDraft

	// These fields are set for an upload: its write, and the peer that has received it.
	write    pins.Write
	receiver peer.ID
}

// decide returns the operations of the change that build makes.
func (d *draft) decide(build func(*draft) error) (_ []pinset.Op, err error) {
	if d.pins, err = d.state.Pins(d.ctx); err != nil {
		return nil, err
	}
	if err := build(d); err != nil {
		return nil, err
	}
	return d.finish()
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
	cd, err := d.forCID(r.pin.Cid)
	if err != nil {
		return err
	}
	cd.created = append(cd.created, r)
	d.ops = append(d.ops, pinset.SetValueOp(r.indexKey(), nil))
	return d.store(r, 0)
}

func (d *draft) remove(r record, successor clusterapi.Cid) error {
	cd, err := d.forCID(r.pin.Cid)
	if err != nil {
		return err
	}
	cd.removed, cd.successor = append(cd.removed, r.request), successor
	d.ops = append(d.ops, pinset.DelValueOp(r.key()).IfRevision(r.revision),
		pinset.DelValueOp(r.indexKey()))
	refusal, err := d.refusals.Get(d.ctx, r.owner())
	if refusal.Revision != 0 {
		d.ops = append(d.ops, d.refusals.Delete(refusal))
	}
	return err
}
