package mirrors

import (
	"context"
	"net/http"
	"strings"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/proxy/fault"
)

const kind = "mirrors"

// Kind implements pins.Resource. The claims are uncounted, because counted ones are recursive.
func (*Mirrors) Kind() pins.Kind {
	return pins.Kind{Name: kind, Singular: "a mirror", ClaimPrefix: authz.ClaimPrefix(kind)}
}

// Roots implements pins.Resource.
func (m *Mirrors) Roots(ctx context.Context, f func(pins.Root) error) error {
	all, err := m.table.All(ctx)
	if err != nil {
		return err
	}
	for _, r := range all {
		claims, err := m.readClaims(ctx, &r.Value)
		if err != nil {
			return err
		}
		for _, c := range claims {
			pin := c.pin(&r.Value)
			root := pins.Root{Cid: pin.Cid, Account: r.Value.Account, Owner: r.Value.owner(), Name: pin.Name}
			if err := f(root); err != nil {
				return err
			}
		}
	}
	return nil
}

// Needs implements pins.Resource. A restore of pins may bring back claims without their mirror.
func (m *Mirrors) Needs(ctx context.Context, c pinset.Claim) error {
	id, ofMirror := strings.CutPrefix(c.Owner, m.Kind().ClaimPrefix)
	if !ofMirror {
		return nil
	}
	name, _, _ := strings.Cut(id, " ")
	r, err := m.table.Get(ctx, name)
	if err != nil || r.Value.owner() != c.Owner {
		return err
	}
	return fault.Errorf(http.StatusConflict, "%s is a piece of the mirror %s; remove that with "+
		"\"underlay mirrors rm %[2]s\", or deny the piece", c.Pin.Cid, name)
}

// HandOver implements pins.Resource.
func (m *Mirrors) HandOver(ctx context.Context, from string, to authz.Owner) (int, error) {
	return m.restartAll(ctx, func(r *mirror) bool {
		given := r.Account == from
		r.Account = to.Name
		return given
	})
}

// restartAll stores and restarts each mirror for which change returns true, and counts those.
func (m *Mirrors) restartAll(ctx context.Context, change func(*mirror) bool) (n int, _ error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return 0, err
	}
	all, err := m.table.All(ctx)
	if err != nil {
		return 0, err
	}
	for _, listed := range all {
		done, err := m.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
			r, err := m.table.Get(ctx, listed.ID)
			if err != nil || r.Revision == 0 || !change(&r.Value) {
				return nil, err
			}
			r.Value.restart()
			return []pinset.Op{m.table.Set(r)}, nil
		}, consensus.CommitOptions{})
		if err != nil {
			return n, err
		}
		n += len(done.Errs)
	}
	return n, nil
}

// RestoreRules implements restore.RuleProvider. Afterwards each mirror counts its claims again.
func (m *Mirrors) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	return restore.Rules{Spaces: []string{space.Mirror}, Decide: m.decideRestore,
		Needs: func(ctx context.Context, c pinset.Claim) bool {
			return m.Needs(consensus.WithStale(ctx), c) != nil
		},
		Finish: func(ctx context.Context) error {
			_, err := m.restartAll(ctx, func(*mirror) bool { return true })
			return err
		}}, nil
}

// decideRestore reverts only the settings of an existing mirror, so its sequence numbers stay.
func (m *Mirrors) decideRestore(_ context.Context, c *restore.Change) error {
	if !c.Current.Exists {
		return nil
	}
	c.Describe(kind, strings.TrimPrefix(c.Key, m.table.Prefix))
	saved, savedErr := m.table.Codec.Decode(c.Saved.Data)
	r, currentErr := m.table.Codec.Decode(c.Current.Data)
	switch {
	case savedErr != nil || currentErr != nil || saved.ID != r.ID || saved.Source != r.Source:
	case saved.settings == r.settings:
		c.KeepCurrent()
	default:
		r.settings = saved.settings
		r.restart()
		data, err := m.table.Codec.Encode(r)
		c.Set(data)
		return err
	}
	return nil
}
