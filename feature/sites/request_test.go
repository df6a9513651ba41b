package sites

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/test/testkit"
)

// Two forms of one CID.
const (
	cidV0 = "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPBdG"
	cidV1 = "bafybeie5nqv6kd3qnfjupgvz34woh3oksc3iau6abmyajn7qvtf6dz5tp4"
)

// Each refusal names the wrong field or value.
func TestInvalidRequests(t *testing.T) {
	for _, c := range []struct {
		body api.NameRequest
		says string
	}{
		{api.NameRequest{Over: cidV1}, "no change"},
		{api.NameRequest{Title: "  "}, "no change"},
		{api.NameRequest{File: "a.pdf"}, "cid: is missing"},
		{api.NameRequest{Return: cidV1, Preview: true}, "cid: is missing"},
		{api.NameRequest{Uploaded: true}, "cid: is missing"},
		{api.NameRequest{Cid: cidV1[:20]}, "cid:"},
		{api.NameRequest{Cid: cidV1, Return: cidV0}, "cid and return"},
		{api.NameRequest{Gone: new(false), Content: true}, "content:"},
		{api.NameRequest{Keep: new(-1)}, "keep:"},
		{api.NameRequest{KeepFor: new("-1h")}, "keep_for:"},
		{api.NameRequest{KeepFor: new("6M")}, "keep_for:"},
		{api.NameRequest{KeepFor: new("")}, "keep_for:"},
		{api.NameRequest{Cid: cidV1, File: `a\b`}, "file:"},
		{api.NameRequest{Cid: cidV1, File: "a\x00"}, "file:"},
		{api.NameRequest{Title: strings.Repeat("a", 256)}, "title:"},
		{api.NameRequest{Title: "\xff"}, "title:"},
		{api.NameRequest{Label: "Price list"}, "such as price-list"},
		{api.NameRequest{Label: "--"}, "not a label"},
		{api.NameRequest{Label: "bafkqaaa"}, "is a CID"},
		{api.NameRequest{Hosts: &[]string{"a.test", "a b"}}, `"a b" is not a host`},
		{api.NameRequest{Hosts: new(slices.Repeat([]string{"a.test"}, 21))}, "hosts:"},
	} {
		_, err := parseRequest(c.body)
		if httperr.Status(err) != http.StatusBadRequest || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: %v, want status 400 with %q", c.body, err, c.says)
		}
	}
}

func TestRequestIsMadeCanonical(t *testing.T) {
	r, err := parseRequest(api.NameRequest{Cid: " /ipfs/" + cidV1, Title: " Prices ",
		KeepFor: new("90d"), Hosts: &[]string{"shop.test", "Bücher.test", "https://Shop.test/"}})
	testkit.Must(t, err)
	var n keys.Site
	v, err := r.version(n)
	testkit.Must(t, err)
	r.apply(&n, v)
	if n.Current().Cid != cidV1 || n.Title != "Prices" || n.KeepFor != 90*24*time.Hour ||
		!slices.Equal(n.Hosts, []string{"shop.test", "xn--bcher-kva.test"}) {
		t.Errorf("the name is %+v", n)
	}
}

// Over and Return accept every form of a CID.
func TestFormsOfACID(t *testing.T) {
	n := keys.Site{Versions: []keys.SiteVersion{{Cid: cidV1, File: "a.pdf"}}}
	v, err := request{NameRequest: api.NameRequest{Over: cidV0, Return: cidV0}}.version(n)
	if err != nil || v != n.Current() {
		t.Errorf("the version is %+v, %v", v, err)
	}
}
