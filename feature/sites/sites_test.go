package sites_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// publisher is a peer with two accounts, who may have three pins and two.
type publisher struct {
	*peer.Peer
	t                 testing.TB
	sites             *sites.Sites
	admin, alice, bob context.Context
}

// unreadableAccount is an account of a publisher that cannot be looked up.
const unreadableAccount = "carol"

func startPublisher(t *testing.T) publisher {
	accounts := map[string]authz.Owner{
		"alice": {Name: "alice", Confined: true, MaxPins: 3},
		"bob":   {Name: "bob", Confined: true, MaxPins: 2},
	}
	o := sites.Options{HasCDN: true, Logger: slog.New(slog.DiscardHandler),
		Hosts: domains.Settings{Gateway: "https://gateway.test", Sites: "sites.test"}}
	o.Account = func(_ context.Context, _ records.State, id string) (authz.Owner, error) {
		if id == unreadableAccount {
			return authz.Owner{}, errors.New("the disk has failed")
		}
		return accounts[id], nil
	}
	p := peertest.Start(t, func(o *peer.Options) { o.SitesDomain = "sites.test" })
	names, err := sites.Open(p, o)
	testkit.Must(t, err)
	return publisher{p, t, names, authz.AsOperator(t.Context()),
		authz.WithOwner(t.Context(), accounts["alice"]),
		authz.WithOwner(t.Context(), accounts["bob"])}
}

// in returns the publisher for a subtest.
func (p publisher) in(t *testing.T) publisher {
	p.t = t
	return p
}

func (p publisher) addTree(name string) (root, leaf *merkledag.ProtoNode) {
	return peertest.AddTree(p.t, p.Peer, name)
}

func (p publisher) content(text string) string {
	root, _ := p.addTree(text)
	return root.Cid().String()
}

func (p publisher) check(err error) {
	if p.t.Helper(); err != nil {
		p.t.Fatal(err)
	}
}

func (p publisher) change(ctx context.Context, name string, r api.NameRequest) api.Name {
	p.t.Helper()
	n, err := p.sites.Change(ctx, name, r)
	p.check(err)
	return n
}

func (p publisher) refuses(ctx context.Context, status int, name string, r api.NameRequest) {
	p.t.Helper()
	if _, err := p.sites.Change(ctx, name, r); httperr.Status(err) != status {
		p.t.Errorf("%s %+v: %v, want status %d", name, r, err, status)
	}
}

func (p publisher) path(text string) path.Path {
	parsed, err := path.NewPath(text)
	p.check(err)
	return parsed
}

// leads checks that addresses lead to a CID, or are gone if that is empty.
func (p publisher) leads(to string, addresses ...string) {
	p.t.Helper()
	for _, address := range addresses {
		got, err := p.Node().Namesys.Resolve(p.admin, p.path("/ipns/"+address))
		if to == "" && httperr.Status(err) != 410 ||
			to != "" && (err != nil || got.Path.String() != "/ipfs/"+to) {
			p.t.Errorf("%s leads to %v, %v, want %q", address, got.Path, err, to)
		}
	}
}

func (p publisher) counts(account string, pins uint64) {
	p.t.Helper()
	if used, err := p.Replicated().Usage(p.admin, account); err != nil || used.Pins != pins {
		p.t.Errorf("%s has %d pins, %v, want %d", account, used.Pins, err, pins)
	}
}

// undo takes back the last change, which must be as described.
func (p publisher) undo(want string) {
	p.t.Helper()
	last, err := p.sites.History(p.admin, "", 1)
	p.check(err)
	if got := last[0].By + " " + last[0].Did + " " + last[0].Title; got != want {
		p.t.Fatalf("the last change is %q, want %q", got, want)
	}
	p.change(p.admin, last[0].IPNS, *last[0].Undo)
}

func TestNameChangesAndTheirUndo(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second, third := p.content("first"), p.content("second"), p.content("third")
	n := p.change(p.alice, "price-list", api.NameRequest{Cid: first, Title: "Price list",
		Over: api.OverNothing, Hosts: &[]string{"https://Bücher.test/"}})
	all := []string{"price-list", "price-list.sites.test", "xn--bcher-kva.test", n.IPNS}
	p.leads(first, all...)

	p.change(p.alice, "price-list", api.NameRequest{Cid: second, Over: first})
	p.leads(second, all...)
	p.undo("alice replaced Price list")
	p.leads(first, all...)
	kept, _ := clusterapi.DecodeCid(second)
	if _, err := p.API().Unpin(p.admin, kept); httperr.Status(err) != 409 {
		t.Errorf("unpin a version: %v", err)
	}

	p.change(p.alice, "price-list", api.NameRequest{Label: "prices", Title: "Prices"})
	p.leads(first, "prices", "price-list")
	p.undo("alice renamed Prices")

	preview := p.change(p.alice, "prices", api.NameRequest{Cid: third, Preview: true}).Versions[0]
	p.leads(third, preview.Label, preview.Label+".sites.test")
	p.leads(first, all...)

	p.change(p.alice, "prices", api.NameRequest{Gone: new(true)})
	p.leads("", append(all, preview.Label)...)
	p.undo("alice took down Price list")
	p.change(p.alice, "prices", api.NameRequest{Return: third, Force: true})
	p.leads(third, all...)

	p.check(p.sites.Remove(p.alice, "prices"))
	p.counts("alice", 0)
	left, _ := p.Replicated().Values(p.admin, "address/")
	if list, err := p.sites.List(p.admin); err != nil || len(list)+len(left) != 0 {
		t.Errorf("left are the names %+v and %d addresses, %v", list, len(left), err)
	}
	p.refuses(p.bob, 403, "price-list", api.NameRequest{Cid: first})
	if again := p.change(p.alice, "price-list", api.NameRequest{Cid: first}); again.IPNS != n.IPNS {
		t.Errorf("the IPNS name has changed to %s", again.IPNS)
	}
}

func TestNameRefusals(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second := p.content("first"), p.content("second")
	p.change(p.alice, "site", api.NameRequest{Cid: first, Hosts: &[]string{"shop.test"}})
	p.change(p.bob, "blog", api.NameRequest{Cid: first})
	host := func(h string) api.NameRequest { return api.NameRequest{Hosts: &[]string{h}} }
	for status, requests := range map[int][]api.NameRequest{
		400: {{}, {Cid: "x"}, {Label: "Price list"}, {Title: "a\nb"}, {Keep: new(101)}, {Content: true},
			{KeepFor: new("soon")}, {Return: second}, {Return: api.ReturnPrevious}, host("192.0.2.1"),
			host("localhost"), host("*.a.test"), host("a..test"), {Cid: second, File: "../a"}},
		403: {{Gone: new(true), Content: true}},
		409: {{Label: "site"}, {Cid: second, Over: second}, {Cid: second, Over: api.OverNothing},
			host("shop.test"), host("www.shop.test"), host("gateway.test"), host("site.sites.test"),
			host("site.ipns.gateway.test")},
	} {
		for _, r := range requests {
			p.refuses(p.bob, status, "blog", r)
		}
	}
	p.refuses(p.bob, 403, "site", api.NameRequest{Cid: second})
	tenant := authz.WithOwner(p.admin, authz.Owner{Name: "bob", Confined: true, Tenant: true})
	p.refuses(tenant, 404, "site", api.NameRequest{Gone: new(true)})
	p.refuses(tenant, 409, "site", api.NameRequest{Cid: second})
	p.refuses(tenant, 403, "blog", api.NameRequest{Account: "alice"})
	list, _ := p.sites.List(tenant)
	if changes, _ := p.sites.History(tenant, "", 9); len(list) != 1 || len(changes) != 1 {
		t.Errorf("a tenant sees %+v and %+v", list, changes)
	}
	keys, _, err := p.Keys(p.alice, false)
	if p.check(err); httperr.Status(keys.Delete("site")) != 409 {
		t.Error("the key of a name can be removed")
	}
}

func TestNameHasOneOfConcurrentPublishers(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	over := api.OverNothing
	for _, round := range []string{"create", "replace"} {
		won := make(chan string, 6)
		var all sync.WaitGroup
		for i := range cap(won) {
			r := api.NameRequest{Cid: p.content(strings.Repeat(round, i+1)), Over: over}
			all.Go(func() {
				if _, err := p.sites.Change(p.admin, "site", r); err == nil {
					won <- r.Cid
				} else if httperr.Status(err) != 409 {
					t.Error(err)
				}
			})
		}
		if all.Wait(); len(won) != 1 {
			t.Fatalf("%d publishers %s the name", len(won), round)
		}
		over = <-won
		p.leads(over, "site")
	}
}

func TestNameCountsForItsOwner(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	p.change(p.alice, "site", api.NameRequest{Cid: p.content("1")})
	p.change(p.alice, "site", api.NameRequest{Cid: p.content("2")})
	p.change(p.admin, "site", api.NameRequest{Cid: p.content("3")})
	p.counts("alice", 3)
	p.refuses(p.alice, 507, "other", api.NameRequest{Cid: p.content("4")})
	p.refuses(p.alice, 507, "site", api.NameRequest{Account: "bob"})
	p.counts("bob", 0)

	p.change(p.alice, "site", api.NameRequest{Account: "bob", Keep: new(2)})
	p.counts("alice", 0)
	p.counts("bob", 2)
	p.refuses(p.alice, 403, "site", api.NameRequest{Gone: new(true)})
	p.change(p.bob, "site", api.NameRequest{Cid: p.content("5")}) // the oldest version frees a slot
	p.change(p.bob, "site", api.NameRequest{KeepFor: new("100ms")})
	testkit.Eventually(t, time.Minute, "the earlier version ends", func() bool {
		_, err := p.sites.LeaderTasks()[0].Do(p.admin)
		n, _ := p.sites.Get(p.bob, "site")
		return err == nil && len(n.Versions) == 1
	})
	p.counts("bob", 1)
	p.change(p.bob, "other", api.NameRequest{Cid: p.content("6")}) // the refusal has left no key
}

// Content stays denied until the last name that took it down has brought it back.
func TestNameDeniesItsContent(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	wrong, right := p.content("wrong"), p.content("right")
	denied := func(want int) {
		t.Helper()
		if rules, err := p.Replicated().Values(p.admin, "deny/rule/"); err != nil || len(rules) != want {
			t.Errorf("%d rules, %v, want %d", len(rules), err, want)
		}
	}
	for _, name := range []string{"a", "b"} {
		p.change(p.alice, name, api.NameRequest{Cid: wrong})
		p.change(p.admin, name, api.NameRequest{Gone: new(true), Content: true})
	}
	p.refuses(p.alice, 403, "a", api.NameRequest{Gone: new(false)})
	p.change(p.alice, "a", api.NameRequest{Cid: right, Force: true})
	p.leads(right, "a")
	p.change(p.admin, "b", api.NameRequest{Gone: new(false)})
	denied(1)
	p.change(p.admin, "a", api.NameRequest{Return: wrong})
	denied(0)
}

func TestNameOfKubosCommands(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second, third := p.content("first"), p.content("second"), p.content("third")
	keys, _, err := p.Keys(p.alice, false)
	p.check(err)
	key := testkit.Key(t)
	p.check(keys.Put("site", key))
	// An earlier release stores only the record.
	stored, err := p.SharedKeys().ByName(p.admin, "site")
	p.check(err)
	op, err := p.IPNS().PublishOp(p.admin, stored, p.path("/ipfs/"+first))
	p.check(errors.Join(err, records.Commit(p.admin, p.Replicated(), op)))
	n, err := p.sites.Get(p.alice, "site")
	if err != nil || !n.Plain || n.Current().Cid != first || n.Account != "alice" {
		t.Fatalf("the name is %+v, %v", n, err)
	}
	p.check(p.Node().Namesys.Publish(p.alice, key, p.path("/ipfs/"+second+"/docs")))
	p.undo("alice replaced site")
	p.leads(first, n.IPNS)
	p.undo(" rolled back site")
	p.leads(second+"/docs", n.IPNS)
	p.counts("alice", 0)
	if _, public, err := p.IPNS().SiteAt(p.admin, "site"); public || err != nil {
		t.Error("the name of the key has become an address")
	}

	p.change(p.alice, "site", api.NameRequest{Keep: new(3)})
	p.check(p.Node().Namesys.Publish(p.alice, key, p.path("/ipfs/"+third)))
	p.leads(third, n.IPNS, "site")
	p.counts("alice", 2)
	n, _ = p.sites.Get(p.alice, "site")
	if slices.ContainsFunc(n.Versions, func(v api.Version) bool { return v.Cid == first }) {
		t.Errorf("the name keeps a version that nobody has pinned: %+v", n.Versions)
	}
}

func TestNameOfATenantsKey(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	for _, account := range []string{"alice", "bob"} {
		ctx := authz.WithOwner(p.admin, authz.Owner{Name: account, Confined: true, Tenant: true})
		keys, _, err := p.Keys(ctx, false)
		p.check(err)
		key, content := testkit.Key(t), p.content(account)
		p.check(keys.Put("site", key))
		p.check(p.Node().Namesys.Publish(ctx, key, p.path("/ipfs/"+content)))
		if n, err := p.sites.Get(ctx, "site"); n.Label != "site" || n.Current().Cid != content {
			t.Errorf("%s finds %+v, %v", account, n, err)
		}
	}
}
