package accounts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
)

// requireAccount returns the account with a name or ID, or a refusal.
func (s *snapshot) requireAccount(name string) (*account, error) {
	a, err := s.knownAccount(name)
	if a == nil && err == nil {
		return nil, noAccount(name)
	}
	return a, err
}

func noAccount(name string) error {
	return refuse(http.StatusNotFound, "there is no account %q; \"underlay account ls\" lists them",
		name)
}

// mergedCredentials returns, for each account, a synthetic credential with the combined scopes of
// its valid credentials, and the names of those credentials.
func (s *snapshot) mergedCredentials(now time.Time) (map[string]*credential, map[string][]string) {
	actors, names := make(map[string]*credential), make(map[string][]string)
	for id, a := range s.accounts {
		actors[id] = &credential{Account: id, limits: a.limits}
	}
	for _, key := range slices.Sorted(maps.Keys(s.byKey)) {
		if c := s.byKey[key]; c.Parent == "" && !c.expired(now) {
			actors[c.Account].Scopes |= c.Scopes
			names[c.Account] = append(names[c.Account], c.String())
		}
	}
	return actors, names
}

// showAccounts describes the accounts that match, sorted by name.
func (g *Guard) showAccounts(ctx context.Context,
	matches func(*account) bool) (list []api.Account, err error) {
	b, err := g.registry.refresh(ctx)
	if err != nil {
		return nil, err
	}
	actors, names := b.mergedCredentials(g.now())
	for _, one := range b.accountsWhere(matches) {
		quota, err := g.registry.quota(consensus.WithStale(ctx), actors[one.id])
		if err != nil {
			return nil, err
		}
		list = append(list, api.Account{ID: one.id, Name: one.Name, Credentials: names[one.id],
			Quota: quota})
	}
	slices.SortStableFunc(list, func(x, y api.Account) int { return cmp.Compare(x.Name, y.Name) })
	return list, nil
}

func (g *Guard) accounts(r *http.Request) (any, error) {
	return g.showAccounts(r.Context(), func(*account) bool { return true })
}

// changeAccount changes the name or the quota of an account.
func (g *Guard) changeAccount(r *http.Request, w api.AccountRequest) (any, error) {
	var next account
	err := g.registry.change(r.Context(), func(e *edit) error {
		old, err := e.requireAccount(r.PathValue("id"))
		if err == nil {
			next, err = e.changedAccount(old, w)
		}
		if err != nil {
			return err
		}
		authz.Describe(r.Context(), "change the account %q (%s): name %q, max_pins %d, max_bytes %d",
			old.Name, old.id, next.Name, next.MaxPins, next.MaxBytes)
		e.storeAccount(old, &next)
		return nil
	})
	if err != nil {
		return nil, err
	}
	list, err := g.showAccounts(r.Context(), func(one *account) bool { return one.id == next.id })
	if len(list) == 0 {
		return nil, cmp.Or(err, noAccount(next.id))
	}
	return list[0], nil
}

// changedAccount returns a copy of an account with the name and quota from the request.
func (s *snapshot) changedAccount(old *account, w api.AccountRequest) (account, error) {
	next := *old
	switch {
	case s.accounts[old.id] == nil:
		return next, noAccount(old.id)
	case old.id == authz.ByCluster:
		return next, invalid("the operator's account has no other name or quota")
	case w.Name != "" && w.Name != old.Name:
		if other, err := s.knownAccount(w.Name); other != nil || err != nil {
			return next, refuse(http.StatusConflict, "name: %q is taken, or has the form of an ID", w.Name)
		}
		if err := checkName(w.Name, tokenNameChars); err != nil {
			return next, err
		}
		next.Name = w.Name
	}
	err := next.limits.apply(w.MaxPins, w.MaxBytes)
	return next, err
}

// give transfers all of an account's resources to another account. Credentials do not move.
func (g *Guard) give(r *http.Request, w api.GiveRequest) (any, error) {
	from, to, err := g.transferAccounts(r.Context(), r.PathValue("id"), w.To)
	if err != nil {
		return nil, err
	}
	given := api.Given{From: cmp.Or(from, authz.ByCluster),
		To: cmp.Or(to.Name, authz.ByCluster)}
	authz.Describe(r.Context(), "give all things of %s to %s", cmp.Or(from, api.OperatorName),
		cmp.Or(to.Name, api.OperatorName))
	// The transfer runs with an owner that has no limits, so the caller's own quota cannot block it.
	ctx := authz.WithOwner(r.Context(), authz.Owner{Name: authz.OwnerOf(r.Context()).Name})
	if err := records.Commit(ctx, g.registry.values, consensus.NoOp()); err != nil {
		return nil, err
	}
	given.Moved, err = g.handOver(ctx, from, to)
	if err != nil {
		return nil, err
	}
	return given, nil
}

// transferAccounts looks up the giving and the receiving account of a hand-over.
func (g *Guard) transferAccounts(ctx context.Context, giver,
	receiver string) (from string, to authz.Owner, err error) {
	if receiver == "" {
		return "", to, invalid("to: must name an account")
	}
	b, err := g.registry.refresh(ctx)
	if err != nil {
		return "", to, err
	}
	old, oldErr := b.requireAccount(giver)
	next, err := b.requireAccount(receiver)
	switch err = cmp.Or(oldErr, err); {
	case err != nil:
		return "", to, err
	case b.accounts[next.id] == nil:
		return "", to, noAccount(receiver)
	case old.id == next.id:
		return "", to, invalid("to: must be another account")
	case old.id != authz.ByCluster:
		from = old.id
	}
	actors, _ := b.mergedCredentials(g.now())
	to = actors[next.id].owner()
	to.Tenant = to.Confined && g.registry.hasTenants()
	return from, to, nil
}

// AccountName returns the name of the account with an ID, or the ID if it is unknown.
func (g *Guard) AccountName(id string) string {
	if a := g.registry.cached().accounts[id]; a != nil {
		return a.Name
	}
	return id
}

// OwnerNamed returns the account with a name or ID, with its quota. If none or several match, the
// error has an HTTP status.
func OwnerNamed(ctx context.Context, s records.State, name string) (authz.Owner, error) {
	values, err := s.Values(ctx, prefix)
	if err != nil {
		return authz.Owner{}, fmt.Errorf("look up the account %s: %w", name, err)
	}
	// Unreadable records are ignored here, because Registry.read already logs them.
	b, _ := newSnapshot(values)
	a, err := b.knownAccount(name)
	if err != nil {
		return authz.Owner{}, err
	}
	if a == nil || b.accounts[a.id] == nil {
		return authz.Owner{}, invalid("there is no account %q", name)
	}
	return (&credential{Account: a.id, limits: a.limits}).owner(), nil
}

// HasAccount reports whether an account has this ID.
func (g *Guard) HasAccount(id string) bool { return g.registry.cached().accounts[id] != nil }

// Owner returns the account with an ID as a authz.Owner, which has the account's quota and may
// change only its own resources.
func (g *Guard) Owner(id string) authz.Owner {
	o := authz.Owner{Name: id, Confined: true, Tenant: g.registry.hasTenants()}
	if a := g.registry.cached().accounts[id]; a != nil {
		o.MaxPins, o.MaxBytes = a.MaxPins, a.MaxBytes
	}
	return o
}
