package accounts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// tenancyKey is the key of the tenancy record. It is in the same key space as the credentials, so
// the registry loads both together. It omits the credentials' prefix, because releases before 0.3
// treat every value under that prefix as a credential.
const tenancyKey = space.Access

// tenancy records who has asked the cluster to isolate its accounts.
type tenancy struct {
	ByAdmin bool      `json:"chosen,omitempty"` // an administrator has turned tenancy on
	Peers   []peer.ID `json:"peers,omitempty"`  // current or former members with access.tenants
}

func (t tenancy) on() bool { return t.ByAdmin || len(t.Peers) > 0 }

// hasTenants reports whether accounts are isolated. This peer's own setting counts immediately,
// even before it is in the tenancy record.
func (r *Registry) hasTenants() bool { return r.wantsTenants.Load() || r.cached().tenancy.on() }

// setWantsTenants notes this peer's setting access.tenants, and wakes shareSettings.
func (r *Registry) setWantsTenants(wanted bool) {
	r.wantsTenants.Store(wanted)
	syncs.Notify(r.wakeShare)
}

// shareSettings keeps this peer's tenancy setting in the tenancy record, until ctx ends. It also
// records this peer's issuer in the OpenID Connect accounts that have none.
func (r *Registry) shareSettings(ctx context.Context) error {
	ctx, loop := loops.Start(ctx, "share the access settings", loops.Quick)
	defer loop.Stop()
	for loop.Await(ctx, nil, r.wakeShare) {
		err := errors.Join(r.shareTenants(ctx), r.assignIssuer(ctx))
		loop.Fail(err)
		if err != nil && syncs.Sleep(ctx, unavailableWait) {
			r.logger.Debug("could not share the access settings; retrying", "error", err)
			syncs.Notify(r.wakeShare)
		}
	}
	return nil
}

// shareTenants commits this peer's setting access.tenants to the tenancy record. It adds nothing
// before the first credential exists, because a new cluster must stay empty.
func (r *Registry) shareTenants(ctx context.Context) error {
	self, b, wanted := r.peers.ID(), r.cached(), r.wantsTenants.Load()
	if wanted == slices.Contains(b.tenancy.Peers, self) || wanted && !b.exists {
		return nil
	}
	what := fmt.Sprintf("access.tenants: %t", wanted)
	action := &authz.Action{Source: authz.Source{Credential: KindSettings}, What: what}
	err := r.changeTenancy(authz.WithAction(ctx, action), func(t *tenancy) error {
		t.Peers = slices.DeleteFunc(t.Peers, func(id peer.ID) bool { return id == self })
		if wanted {
			t.Peers = append(t.Peers, self)
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.logger.Info("access.tenants holds for the whole cluster while any peer has it", "here", wanted,
		"cluster", r.hasTenants())
	return nil
}

// changeTenancy commits a change of the tenancy record, and drops former members from it.
func (r *Registry) changeTenancy(ctx context.Context, decide func(*tenancy) error) error {
	return r.change(ctx, func(e *edit) error {
		members, err := r.peers.MemberNames(ctx)
		if err != nil {
			return err
		}
		next := tenancy{ByAdmin: e.tenancy.ByAdmin}
		for _, id := range e.tenancy.Peers {
			if _, stays := members[id]; stays {
				next.Peers = append(next.Peers, id)
			}
		}
		if err := decide(&next); err != nil {
			return err
		}
		if next.on() {
			data, err := json.Marshal(next)
			e.ops = append(e.ops, pinset.SetValueOp(tenancyKey, data))
			return err
		}
		// Delete the tenancy record instead of storing an empty one, so that a restore can add its own.
		if e.tenancy.on() {
			e.delete(tenancyKey)
		}
		return nil
	})
}

// peerNames returns the sorted names of peers. A peer with an unknown name appears as its ID.
func (r *Registry) peerNames(ctx context.Context, ids []peer.ID) (names []string) {
	members, _ := r.peers.MemberNames(ctx)
	for _, id := range ids {
		names = append(names, cmp.Or(members[id], id.String()))
	}
	slices.Sort(names)
	return names
}

func (g *Guard) tenants(r *http.Request) (any, error) {
	b, err := g.registry.refresh(r.Context())
	if err != nil {
		return nil, err
	}
	return api.Tenants{On: g.registry.hasTenants(),
		Peers: g.registry.peerNames(r.Context(), b.tenancy.Peers)}, nil
}

type tenantsRequest = struct {
	On *bool `json:"on"`
}

func (g *Guard) setTenants(r *http.Request, w tenantsRequest) (any, error) {
	if w.On == nil {
		return nil, invalid("on: must be true or false")
	}
	authz.Describe(r.Context(), "keep tenants apart: %t", *w.On)
	err := g.registry.changeTenancy(r.Context(), func(t *tenancy) error {
		t.ByAdmin = *w.On
		if !t.ByAdmin && (t.on() || g.registry.wantsTenants.Load()) {
			return refuse(http.StatusConflict, "access.tenants is in the settings of %s; remove it there",
				cmp.Or(strings.Join(g.registry.peerNames(r.Context(), t.Peers), ", "), "this peer"))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return g.tenants(r)
}
