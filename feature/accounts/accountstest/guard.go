// Package accountstest makes guards for the tests of other packages.
package accountstest

import (
	"context"
	"log/slog"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit/sharedlog"
)

// NewGuard returns the guard of a peer in a cluster without credentials or content. It knows the
// core's routes, its own, and the given ones.
func NewGuard(t testing.TB, peers accounts.Peers, o accounts.Options,
	routes ...access.Route) *accounts.Guard {
	t.Helper()
	o.Logger = slog.New(slog.DiscardHandler)
	o.PasswordCost = bcrypt.MinCost
	o.ScanUsage = func(context.Context) (map[string]*api.AccountUsage, error) { return nil, nil }
	registry, err := accounts.OpenRegistry(sharedlog.New().Join(t), peers, o.Logger)
	if err != nil {
		t.Fatal(err)
	}
	guard, err := accounts.New(registry, o)
	if err != nil {
		t.Fatal(err)
	}
	if err := guard.UseRoutes(append(guard.Feature().Routes, routes...)); err != nil {
		t.Fatal(err)
	}
	return guard
}
