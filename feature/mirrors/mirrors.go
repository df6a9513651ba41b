package mirrors

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	maxPerAccount = 100
	// removalTakeOver is how long the leader leaves a removal to its request.
	removalTakeOver = 10 * time.Second
)

// Start creates a mirror for the owner of ctx. If that owner mirrors the source already, and names
// no other mirror, Start changes that one. anyAddress allows a private host in the source's URL.
func (m *Mirrors) Start(ctx context.Context, q api.MirrorRequest,
	anyAddress bool) (api.Mirror, error) {
	s := settings{ID: rand.Text()[:8], Account: authz.OwnerOf(ctx).Name, AnyAddress: anyAddress,
		Start: mathrand.Float64(), KeepFor: defaultKeepFor, Every: defaultEvery, Piece: defaultPiece}
	if err := s.apply(q); err != nil {
		return api.Mirror{}, err
	}
	if s.Source == "" {
		return api.Mirror{}, fault.Errorf(http.StatusBadRequest, "source: is required")
	}
	if err := m.state.Barrier(ctx); err != nil { // no conflict would reveal a missing mirror
		return api.Mirror{}, err
	}
	var noDefault error // matters only for a new mirror
	if s.Max == 0 {
		s.Max, noDefault = m.defaultLimit(ctx)
	}
	q.Source = "" // an existing mirror keeps its sequence numbers
	r, err := m.commitRequest(ctx, "start", func(ctx context.Context) (records.Record[mirror], error) {
		r, err := m.findOrCreate(ctx, s)
		switch {
		case err != nil:
			return r, err
		case r.Revision == 0:
			return r, noDefault
		}
		err = r.Value.change(q, anyAddress)
		return r, err
	})
	return r.describe(), err
}

// defaultLimit returns four fifths of the cluster's free space, or of the rest of the caller's
// quota if that is less.
func (m *Mirrors) defaultLimit(ctx context.Context) (uint64, error) {
	o, err := m.o.Overview(authz.AsOperator(ctx))
	if err != nil {
		return 0, fmt.Errorf("measure the room for the mirror: %w", err)
	}
	room := cmp.Or(o.Room, new(api.Room)).Free
	if who := authz.OwnerOf(ctx); who.MaxBytes > 0 {
		usage, err := m.state.Usage(ctx, who.Name)
		if err != nil {
			return 0, err
		}
		room = min(room, remainder(who.MaxBytes, usage.Bytes))
	}
	if limit := room / 5 * 4; limit >= minCost {
		return limit, nil
	}
	return 0, fault.Errorf(http.StatusInsufficientStorage,
		"the peers or the quota have no room for a mirror; see \"underlay status\"")
}

// findOrCreate returns the record that Start changes. A new one has the revision 0.
func (m *Mirrors) findOrCreate(ctx context.Context,
	s settings) (r records.Record[mirror], _ error) {
	all, err := m.table.All(ctx)
	if err != nil {
		return r, err
	}
	taken, own := make(map[string]bool), 0
	for _, old := range all {
		taken[old.ID] = true
		if old.Value.Account != s.Account {
			continue
		}
		own++
		if old.Value.Source == s.Source && (s.Name == "" || s.Name == old.ID) {
			return old, nil
		}
	}
	switch {
	case taken[s.Name]:
		return r, fault.Errorf(http.StatusConflict, "another mirror in this cluster has the name %s; "+
			"choose another name", s.Name)
	case own >= maxPerAccount:
		return r, fault.Errorf(http.StatusConflict, "an account may have %d mirrors; remove one, or "+
			"mirror a list", maxPerAccount)
	case s.Name == "":
		// A tenant always gets a suffix, which thus reveals nothing about the sources of others.
		if s.Name = nameFor(s.Source); taken[s.Name] || authz.OwnerOf(ctx).Tenant {
			s.Name += "-" + strings.ToLower(s.ID)
		}
	}
	r = records.Record[mirror]{ID: s.Name, Value: mirror{settings: s, Created: m.now()}}
	r.Value.restart()
	return r, nil
}

// Change changes a mirror, and begins a refresh. A request with a source resets the sequence
// numbers. See Start for anyAddress.
func (m *Mirrors) Change(ctx context.Context, name string, q api.MirrorRequest,
	anyAddress bool) (api.Mirror, error) {
	r, err := m.changeNamed(ctx, "change", name,
		func(r *mirror) error { return r.change(q, anyAddress) })
	return r.describe(), err
}

func (m *mirror) change(q api.MirrorRequest, anyAddress bool) error {
	before := m.settings
	switch err := m.apply(q); {
	case err != nil:
		return err
	case m.Removing:
		return fault.Errorf(http.StatusConflict, "the mirror %s is being removed; try again later",
			before.Name)
	case m.Name != before.Name || m.Piece != before.Piece:
		return fault.Errorf(http.StatusBadRequest, "the name and the piece size of the mirror %s "+
			"cannot be changed; start a second mirror, and then remove this one", before.Name)
	}
	if q.Source != "" {
		m.AnyAddress, m.Sequences = anyAddress, nil
	}
	m.NewPart = m.NewPart || m.Part != before.Part
	m.restart()
	return nil
}

// Remove removes a mirror and its claims, and returns it as it was. The leader completes an
// interrupted removal.
func (m *Mirrors) Remove(ctx context.Context, name string) (api.Mirror, error) {
	r, err := m.changeNamed(ctx, "remove", name, func(r *mirror) error {
		if !r.Removing {
			r.restart()
		}
		r.Removing, r.Due = true, m.now().Add(removalTakeOver)
		return nil
	})
	if err != nil {
		return api.Mirror{}, err
	}
	// A superseded removal was completed by another request, or by the leader.
	if err := m.finishRemoval(ctx, &r); err != nil && !errors.Is(err, errSuperseded) {
		return api.Mirror{}, fmt.Errorf("the removal of the mirror %s continues later: %w", name, err)
	}
	return r.describe(), nil
}

func (m *Mirrors) finishRemoval(ctx context.Context, r *mirror) error {
	claims, err := m.readClaims(ctx, r)
	if err != nil {
		return err
	}
	if err := m.release(ctx, r, claims); err != nil {
		return err
	}
	_, err = m.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		stored, err := m.current(ctx, r)
		return []pinset.Op{m.table.Delete(stored)}, err
	}, consensus.CommitOptions{})
	return err
}

// changeNamed is commitRequest for an existing mirror that the owner of ctx may change.
func (m *Mirrors) changeNamed(ctx context.Context, verb, name string,
	change func(*mirror) error) (mirror, error) {
	return m.commitRequest(ctx, verb, func(ctx context.Context) (records.Record[mirror], error) {
		r, err := m.find(ctx, authz.Change, name)
		if err == nil {
			err = change(&r.Value)
		}
		return r, err
	})
}

// commitRequest stores the record that decide returns. The verb is for the audit log.
func (m *Mirrors) commitRequest(ctx context.Context, verb string,
	decide func(context.Context) (records.Record[mirror], error)) (mirror, error) {
	var r records.Record[mirror]
	_, err := m.state.Transact(ctx, func(ctx context.Context) (_ []pinset.Op, err error) {
		if r, err = decide(ctx); err != nil {
			return nil, err
		}
		authz.Describe(ctx, "%s the mirror %s of %s", verb, r.ID, r.Value.describe().Source)
		return []pinset.Op{m.table.Set(r)}, nil
	}, consensus.CommitOptions{})
	if err != nil {
		return mirror{}, err
	}
	return r.Value, nil
}

// Get returns a mirror. The error has the status 404 if the owner of ctx sees none of that name.
func (m *Mirrors) Get(ctx context.Context, name string) (api.Mirror, error) {
	r, err := m.find(ctx, authz.See, name)
	if err != nil {
		return api.Mirror{}, err
	}
	return r.Value.describe(), nil
}

func (m *Mirrors) find(ctx context.Context, do authz.Permission,
	name string) (records.Record[mirror], error) {
	if validName.MatchString(name) {
		r, err := m.table.Get(ctx, name)
		if err != nil || r.Revision != 0 && r.Value.allows(ctx, do) {
			return r, err
		}
	}
	return records.Record[mirror]{}, fault.Errorf(http.StatusNotFound,
		"there is no mirror named %.70q; \"underlay mirrors ls\" lists the names", name)
}

func (m *mirror) allows(ctx context.Context, do authz.Permission) bool {
	return authz.OwnerOf(ctx).May(do, authz.KindClaim, m.Account)
}

// List returns the mirrors that the owner of ctx may see, sorted by name.
func (m *Mirrors) List(ctx context.Context) ([]api.Mirror, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	all, err := m.table.All(ctx)
	if err != nil {
		return nil, err
	}
	visible := []api.Mirror{} // an empty list is not null
	for _, r := range all {
		if r.Value.allows(ctx, authz.See) {
			visible = append(visible, r.Value.describe())
		}
	}
	return visible, nil
}
