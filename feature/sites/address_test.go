package sites_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
)

func (p publisher) get(address string) api.Name {
	p.t.Helper()
	n, err := p.sites.Get(p.admin, address)
	p.check(err)
	return n
}

// keysBelow returns the keys of the replicated values with a prefix, without it.
func (p publisher) keysBelow(prefix string) []string {
	p.t.Helper()
	values, err := p.Replicated().Values(p.admin, prefix)
	p.check(err)
	var keys []string
	for _, v := range values {
		keys = append(keys, strings.TrimPrefix(v.Key, prefix))
	}
	return keys
}

// hasAddresses checks all addresses of all names.
func (p publisher) hasAddresses(want ...string) {
	p.t.Helper()
	slices.Sort(want)
	if got := p.keysBelow("address/"); !slices.Equal(got, want) {
		p.t.Errorf("the addresses are %q, want %q", got, want)
	}
}

// A former label stays with its name, but a removed domain is free for others.
func TestAddressesFollowTheName(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second := p.content("first"), p.content("second")
	p.change(p.alice, "a", api.NameRequest{Cid: first, Hosts: &[]string{"shop.test"}})
	p.change(p.bob, "blog", api.NameRequest{Cid: second})
	p.change(p.alice, "a", api.NameRequest{Label: "b"})
	p.change(p.alice, "shop.test", api.NameRequest{Label: "c", Hosts: &[]string{"store.test"}})
	n := p.change(p.alice, "c", api.NameRequest{Label: "a"})
	if !slices.Equal(n.Former, []string{"b", "c"}) || n.URL != "https://a.sites.test/" {
		t.Errorf("the name is at %s, and was at %q", n.URL, n.Former)
	}
	p.hasAddresses("a", "b", "c", "store.test", "blog")
	p.leads(first, "a", "b", "c.sites.test", "store.test")
	p.refuses(p.bob, 409, "blog", api.NameRequest{Label: "b"})
	p.refuses(p.bob, 403, "b", api.NameRequest{Cid: second})
	p.change(p.bob, "blog", api.NameRequest{Hosts: &[]string{"shop.test"}})
	p.leads(second, "shop.test")
	p.check(p.sites.Remove(p.alice, "b"))
	p.hasAddresses("blog", "shop.test")
}

func TestLimitOfFormerLabels(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	p.change(p.admin, "site", api.NameRequest{Cid: p.content("first")})
	for i := range 50 {
		p.change(p.admin, "site", api.NameRequest{Label: fmt.Sprint("site-", i)})
	}
	p.refuses(p.admin, 409, "site", api.NameRequest{Label: "one-more"})
	p.change(p.admin, "site", api.NameRequest{Label: "site-7"})
}

// A preview has an address until it goes live or is displaced.
func TestPreviews(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	live, draft := p.content("live"), p.content("draft")
	preview := func(content string) api.Version {
		return p.change(p.admin, "site", api.NameRequest{Cid: content, Preview: true}).Versions[0]
	}
	v := preview(draft)
	if v.URL != "https://"+v.Label+".sites.test/" || preview(draft).Label != v.Label {
		t.Errorf("the preview %+v has a wrong URL, or gets another label when it is repeated", v)
	}
	_, err := p.Node().Namesys.Resolve(p.admin, p.path("/ipns/site"))
	if httperr.Status(err) != 404 {
		t.Errorf("a name with only a preview resolves with %v, want status 404", err)
	}
	p.change(p.admin, "site", api.NameRequest{Cid: live, Over: api.OverNothing})
	p.leads(draft, v.Label)
	p.refuses(p.admin, 409, "site", api.NameRequest{Label: v.Label})
	p.change(p.admin, "site", api.NameRequest{Return: draft})
	p.hasAddresses("site")

	var labels []string
	for i := range 11 {
		labels = append(labels, preview(p.content(fmt.Sprint(i))).Label)
	}
	p.hasAddresses(append(labels[1:], "site")...)
	p.leads(draft, "site")
}

// A name that outgrows its record drops the oldest versions, with their pins and addresses.
func TestNameOutgrowsItsRecord(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	owner := authz.WithOwner(p.admin, authz.Owner{Name: "dora", MaxPins: 100})
	n := p.change(owner, "site", api.NameRequest{Cid: p.content("a"), Preview: true, Keep: new(100)})
	const published = 42
	file := strings.Repeat("&", 255) // six bytes each in JSON
	for i := range published {
		n = p.change(owner, "site", api.NameRequest{Cid: p.content(fmt.Sprint(i)), File: file})
	}
	if len(n.Versions) >= published || len(n.Versions) < published-5 {
		t.Errorf("the name keeps %d of %d versions", len(n.Versions), published)
	}
	p.leads(n.Current().Cid, "site")
	p.counts("dora", uint64(len(n.Versions)))
	p.hasAddresses("site")
}

// A token for one name follows it through a rename, and can do nothing but publish.
func TestTokenForOneName(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second := p.content("first"), p.content("second")
	p.change(p.alice, "site", api.NameRequest{Cid: first})
	p.change(p.alice, "site", api.NameRequest{Label: "shop"})
	p.change(p.alice, "other", api.NameRequest{Cid: first})
	token := authz.WithOwner(p.admin,
		authz.Owner{Name: "ci", Confined: true, Publishes: "site"})
	p.change(token, "site", api.NameRequest{Cid: second})
	p.counts("alice", 2)
	p.refuses(token, 409, "other", api.NameRequest{Cid: second})
	for _, r := range []api.NameRequest{{Label: "a"}, {Title: "A"}, {Hosts: &[]string{}},
		{Keep: new(1)}, {KeepFor: new("1d")}, {Account: "bob"}, {Gone: new(true)}} {
		p.refuses(token, 403, "site", r)
	}
	p.change(p.alice, "site", api.NameRequest{Gone: new(true)})
	p.refuses(token, 403, "site", api.NameRequest{Cid: first})
	p.leads("", "site")
}

func TestGatewayFindsNames(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	first, second := p.content("first"), p.content("second")
	p.change(p.admin, "prices", api.NameRequest{Cid: first, File: "old.pdf", Title: "Prices",
		Hosts: &[]string{"shop.test"}})
	p.change(p.admin, "prices", api.NameRequest{Cid: second, File: "new.pdf"})
	n := p.change(p.admin, "prices", api.NameRequest{Cid: second, File: "draft.pdf", Preview: true})
	for _, address := range []string{"prices", "Prices.sites.test", "shop.test", n.IPNS} {
		got, ok, err := p.sites.At(p.admin, address)
		if err != nil || !ok || got.Title != "Prices" || got.Preview ||
			!maps.Equal(got.Files, map[string]string{first: "old.pdf", second: "new.pdf"}) ||
			!slices.Equal(got.Addresses, []string{"prices", n.IPNS, "shop.test"}) {
			t.Errorf("%s has %+v, %v, %v", address, got, ok, err)
		}
	}
	got, _, err := p.sites.At(p.admin, n.Versions[0].Label)
	if err != nil || !got.Preview || got.Files[second] != "draft.pdf" {
		t.Errorf("the preview is %+v, %v", got, err)
	}
	for _, address := range []string{"other", "www.shop.test", "a.prices.sites.test"} {
		if got, ok, err := p.sites.At(p.admin, address); ok || err != nil {
			t.Errorf("%s has %+v, %v", address, got, err)
		}
	}
	defer p.spoil("name/" + n.IPNS)()
	if _, _, err := p.sites.At(p.admin, "prices"); err == nil {
		t.Error("an unreadable name counts as a missing one")
	}
}
