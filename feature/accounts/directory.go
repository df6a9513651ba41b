package accounts

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
)

// This file provides information about accounts to other accounts and to other features.

// directory lists the IDs and names of the accounts, sorted by name. A tenant sees only itself.
func (g *Guard) directory(r *http.Request) (any, error) {
	who := authz.OwnerOf(r.Context())
	list := []api.AccountName{}
	for _, a := range g.registry.cached().accountsWhere(func(a *account) bool {
		return !who.Tenant || a.id == cmp.Or(who.Name, authz.ByCluster)
	}) {
		list = append(list, api.AccountName{ID: a.id, Name: a.Name})
	}
	slices.SortStableFunc(list, func(x, y api.AccountName) int {
		return cmp.Compare(strings.ToLower(x.Name), strings.ToLower(y.Name))
	})
	return list, nil
}

// PersonOf returns the name of the user or token that sent a request, for display in change
// histories. It returns "" if the account's name already identifies the sender.
func PersonOf(ctx context.Context) string { return IdentityOf(ctx).person }

// personFor returns the caller's name for change histories, or "" if the account's name already
// identifies the caller. For a session it uses the name of the parent credential.
func (s *snapshot) personFor(who Identity) string {
	c := who.credential
	if c == nil {
		return who.Name // the name in a client certificate or in a kubo authorization
	}
	c = cmp.Or(s.byKey[c.Parent], c)
	if a := s.accounts[c.Account]; c.Account == c.String() || a != nil && a.Name == c.Name {
		return ""
	}
	return c.Name
}

// IncarnationOf returns an account's incarnation from this peer's applied state. That is a random
// ID that differs between two users whose accounts have the same ID, as after a restore or beside
// a member of an earlier release. Rights that others have granted to the account must end then,
// because the user may be another person.
func IncarnationOf(ctx context.Context, s records.State, id string) (string, error) {
	table := records.Table[account]{State: s, Prefix: accountKeys,
		Codec: records.JSON[account](version)}
	a, err := table.Get(consensus.WithStale(ctx), id)
	if err != nil {
		return "", fmt.Errorf("look up the account %s: %w", id, err)
	}
	return a.Value.Incarnation, nil
}

// HasTenants reports whether the cluster keeps its accounts apart.
func HasTenants(ctx context.Context, s records.State) (bool, error) {
	table := records.Table[tenancy]{State: s, Codec: records.JSON[tenancy](0)}
	t, err := table.Get(ctx, tenancyKey)
	if err != nil {
		return false, fmt.Errorf("look up whether accounts are tenants: %w", err)
	}
	return t.Value.on(), nil
}
