package sites_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/shared/denylist"
)

func TestRuleForAnAddress(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	key := "/ipns/" + p.change(p.admin, "my-shop",
		api.NameRequest{Cid: p.content("first"), Hosts: &[]string{"shop.test"}}).IPNS
	draft := p.content("draft")
	n := p.change(p.admin, "my-shop", api.NameRequest{Cid: draft, Preview: true})
	for text, want := range map[string]string{
		n.Address("http://gw.test") + "bad.html":       key + "/bad.html",
		n.Versions[0].Address("http://gw.test") + "a":  "/ipfs/" + draft + "/a",
		"http://127.0.0.1:8080/ipns/my-shop/bad.html":  key + "/bad.html",
		"http://my-shop.ipns.localhost:8080/a%20b?x=1": key + "/a b",
		"/ipns/my-shop/":                 key,
		"ipns://my-shop/a":               key + "/a",
		"hxxps://WWW.shop[.]test/a/#top": key + "/a",
		"shop.test":                      key,
		// These stay as they are.
		"/ipns/shop.test/a": "", "ipns://other.test/a": "", "/ipns/none": "",
		"https://shop.test/ipfs/" + draft: "", "my-shop": "", "//1f40": "", key + "/a": "",
	} {
		got, err := p.sites.RuleFor(p.admin, text)
		if err != nil || got != want && (want != "" || got != text) {
			t.Errorf("%s: got %s, %v, want %q", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"https://other.test/a":       `the host "other.test"`,
		"hxxp://other[.]test":        `the host "other.test"`,
		"http://my-shop/a":           `the host "my-shop"`,
		"http://gw.test/ipns/none/a": `the label "none"`,
		"http://gw.test/ipfs/bafy/a": "no valid CID",
	} {
		_, err := p.sites.RuleFor(p.admin, text)
		if !errors.Is(err, denylist.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
