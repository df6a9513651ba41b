package gateway

import (
	"bytes"
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/config"
	"github.com/multiformats/go-multibase"

	"github.com/underlay/underlay/internal/cachetag"
)

// tagsOf returns the tags of a response, which must be the same in both headers.
func tagsOf(t *testing.T, r reply) []string {
	t.Helper()
	tags := strings.Split(r.Header.Get("Cache-Tag"), ",")
	if tags[0] != cachetag.All || !slices.Equal(tags, strings.Fields(r.Header.Get("Surrogate-Key"))) {
		t.Errorf("%s%s has the header %v", r.Request.Host, r.Request.URL.Path, r.Header)
	}
	return tags
}

func purges(t *testing.T, rule string, r reply) bool {
	t.Helper()
	tags := tagsOf(t, r)
	return slices.ContainsFunc(cachetag.OfRule(rule),
		func(tag string) bool { return slices.Contains(tags, tag) })
}

// tagCase is a request: a method, HOST/PATH, and the names and values of headers.
type tagCase []string

// send sends the request twice, and returns the second response, which may come from memory.
func (c tagCase) send(t *testing.T, s *shop) (last reply) {
	host, at, _ := strings.Cut(c[1], "/")
	header := append([]string{"Host", host}, c[2:]...)
	first := ask(t, c[0], s.url+"/"+at, header...)
	last = ask(t, c[0], s.url+"/"+at, header...)
	if !slices.Equal(tagsOf(t, first), tagsOf(t, last)) {
		t.Errorf("%v has the tags %v, then %v", c, tagsOf(t, first), tagsOf(t, last))
	}
	return last
}

// tagCases returns requests of all kinds for the file docs/bad.txt below a root.
func tagCases(root, file cid.Cid, deep string) (all []tagCase) {
	in, base36 := "127.0.0.1/ipfs/"+root.String(), file.Encode(multibase.MustNewEncoder('k'))
	for _, address := range []string{"127.0.0.1/ipfs/" + file.String(), "127.0.0.1/ipfs/" + base36,
		"127.0.0.1/ipfs/" + strings.ToUpper(file.String()) + "?filename=a.txt", in + "/docs/bad.txt",
		"127.0.0.1/ipfs/" + cid.NewCidV0(root.Hash()).String() + "/docs/bad.txt", in + deep,
		in + "/docs", in + "/docs/", in + "/docs/none", in + "/docs/bad.txt?format=raw",
		in + "/docs/bad.txt?format=car", in + "/docs?format=dag-json", in + "/docs/?download=zip",
		root.String() + ".ipfs.localhost/docs/bad.txt", "127.0.0.1/ipns/my-shop/docs/bad.txt",
		"my-shop.ipns.localhost/docs/bad.txt", "shop.test/docs/bad.txt", "shop.test/docs",
		"shop.test/none", "shop.test/moved", "shop.test/rewritten", "www.shop.test/docs/bad.txt",
	} {
		all = append(all, tagCase{"GET", address}, tagCase{"HEAD", address})
	}
	for _, address := range []string{in + "/docs/bad.txt", "shop.test/docs/bad.txt"} {
		for _, header := range [][]string{{"Range", "bytes=0-1"}, {"Range", "bytes=0-1,5-6"},
			{"If-None-Match", `"` + file.String() + `"`}, {"Accept-Encoding", "br"},
			{"Accept", "application/vnd.ipld.raw"}, {"Accept", "application/json"}} {
			all = append(all, append(tagCase{"GET", address}, header...))
		}
	}
	return all
}

// If a rule changes a response, it purges the responses from before and after.
func TestRulesPurgeWhatTheyChange(t *testing.T) {
	t.Parallel()
	s, bad := newShop(t), strings.Repeat("must go ", 50)
	deep := strings.Repeat("/d", 40) + "/bad.txt"
	root := cid.MustParse(s.publish(t, folder(map[string]string{"docs/bad.txt": bad, deep[1:]: bad,
		"404.html": bad, "_redirects": "/moved /docs 301\n/rewritten /docs/bad.txt 200\n"}),
		version{}))
	at := func(below string) cid.Cid { return under(t, s.node, path.FromCid(root), below) }
	file := at("docs/bad.txt")
	rules := []string{"/ipfs/" + file.String(), "/ipfs/" + cid.NewCidV0(file.Hash()).String(),
		"/ipfs/" + at("docs").String(), "/ipfs/" + root.String(), "/ipfs/" + root.String() + "/docs",
		"/ipfs/" + at("_redirects").String(), "/ipns/shop.test", "/ipns/shop.test/docs/bad.txt"}
	for _, of := range []struct {
		root  cid.Cid
		below string
	}{{file, ""}, {root, "docs/bad.txt"}, {cid.Undef, "docs/bad.txt"}} {
		older, newer := cachetag.DoubleHashes(of.root, "shop.test", of.below)
		rules = append(rules, "//"+hex.EncodeToString(older[:]), "//"+hex.EncodeToString(newer[:]))
	}
	cases := tagCases(root, file, deep)
	var before []reply
	for _, c := range cases {
		before = append(before, c.send(t, s))
	}
	for _, rule := range rules {
		deny(t, s.policy, rule)
		changed := 0
		for i, c := range cases {
			after := c.send(t, s)
			if after.StatusCode == before[i].StatusCode &&
				bytes.Contains(after.body, []byte(bad)) == bytes.Contains(before[i].body, []byte(bad)) {
				continue
			}
			changed++
			if !purges(t, rule, before[i]) || !purges(t, rule, after) {
				t.Errorf("%s changes %v from %d %v to %d %v, but purges %v", rule, c, before[i].StatusCode,
					tagsOf(t, before[i]), after.StatusCode, tagsOf(t, after), cachetag.OfRule(rule))
			}
		}
		if changed == 0 {
			t.Errorf("%s changes no response", rule)
		}
	}
}

// Archives and deep paths are purged by every rule. Other responses are not.
func TestReachOfAPurge(t *testing.T) {
	s := newShop(t)
	deep := strings.Repeat("/d", 40)
	tree := folder(map[string]string{"a": "a", deep[1:]: "b"})
	in := "127.0.0.1/ipfs/" + s.publish(t, tree, version{})
	for address, want := range map[string]bool{in + "?format=car": true, in + "?format=tar": true,
		in + "/?download=zip": true, "shop.test/?format=car": true, in + deep: true, in + "/a": false,
		in + "/": false, in + "?format=car&dag-scope=block": false, "shop.test/a": false} {
		got := tagCase{"GET", address}.send(t, s)
		if purges(t, "/ipfs/bafkqaalc", got) != want || len(got.Header.Get("Cache-Tag")) > 550 {
			t.Errorf("%s has the tags %v", address, tagsOf(t, got))
		}
	}
}

// A change of a name purges its responses, including those from before it existed.
func TestTagsOfNames(t *testing.T) {
	s := newShop(t)
	s.publish(t, folder(map[string]string{"a": "a"}), version{})
	for address, name := range map[string]string{"shop.test/a": "my-shop", "shop.test/none": "my-shop",
		"127.0.0.1/ipns/my-shop/a": "shop.test", "www.shop.test/": "www.shop.test",
		"localhost/ipns/my-shop/a": "my-shop", "127.0.0.1/ipns/later/": "later",
		"later.ipns.localhost/": "later", "later.sites.test/": "later.sites.test",
		"later.test/": "later.test", "later.test/robots.txt": "later.test"} {
		if got := (tagCase{"GET", address}).send(t, s); !purges(t, "/ipns/"+name, got) {
			t.Errorf("%s (%s) lacks the tag of %s", address, got.Status, name)
		}
	}
	s.current.Store(nil)
	if got := (tagCase{"GET", "shop.test/a"}).send(t, s); !purges(t, "/ipns/shop.test", got) {
		t.Errorf("a takedown (%s) lacks the tag of its name", got.Status)
	}
}

// aliases resolves /ipns/NAME by a table, one step at a time.
type aliases struct {
	namesys.NameSystem
	to map[string]string
}

func (a aliases) Resolve(_ context.Context, p path.Path,
	_ ...namesys.ResolveOption) (r namesys.Result, err error) {
	if r.Path, err = path.NewPath(a.to[p.Segments()[1]]); err == nil && r.Path.Mutable() {
		err = namesys.ErrResolveRecursion
	}
	return r, err
}

// A DNSLink has the tags of the names that it leads through.
func TestTagsOfAChainOfNames(t *testing.T) {
	chain := aliases{to: map[string]string{"a.test": "/ipns/b.test", "b.test": "/ipfs/bafkqaalb"}}
	g := start(t, Options{Node: newNode(t, false, func(c *config.Config) { c.Gateway.NoFetch = true }),
		WrapNames: func(namesys.NameSystem) namesys.NameSystem { return chain }})
	for _, address := range []string{"a.test/", "127.0.0.1/ipns/a.test"} {
		g.expect(t, address, "200 OK", cachetag.OfName("a.test"), cachetag.OfName("b.test"),
			cachetag.OfCID(cid.MustParse("bafkqaalb")))
	}
}

func TestTagsOfTheOperator(t *testing.T) {
	g := start(t, Options{Node: newNode(t, false, func(c *config.Config) {
		c.Gateway.HTTPHeaders = map[string][]string{"cache-tag": {"ours"}}
	})})
	g.expect(t, "127.0.0.1/ipfs/bafkqaalb", "Cache-Tag: underlay,", ",ours\n")
}

// A website's own tags follow those of the gateway, and can neither replace nor spoil them.
func TestTagsOfAWebsite(t *testing.T) {
	s, long := newShop(t), strings.Repeat("x", 600)
	s.publish(t, folder(map[string]string{"a": strings.Repeat("a ", 200) + "\n", "404.html": "none",
		"_headers": "/*\n Cache-Tag: one, two\n/long/*\n Cache-Tag: :splat,:splat\n" +
			"/off\n ! Cache-Tag\n"}), version{})
	for below, want := range map[string]string{"a": ",one,two", "none": ",one,two", "off": "",
		"long/x": ",one,two,x,x", "long/" + long: ",one,two"} {
		for _, coding := range []string{"identity", "identity", "br", "br"} { // again from memory
			got := ask(t, "GET", s.url+"/"+below, "Host", "shop.test", "Accept-Encoding", coding)
			ours := strings.ReplaceAll(got.Header.Get("Surrogate-Key"), " ", ",")
			if tags := got.Header["Cache-Tag"]; !strings.Contains(ours, cachetag.OfName("shop.test")) ||
				!slices.Equal(tags, []string{ours + want}) {
				t.Errorf("%.20s has the tags %v, want %s", below, tags, ours+want)
			}
		}
	}
}

func TestResponseToACheck(t *testing.T) {
	g := start(t, Options{Node: newNode(t, false, nil)})
	const file = "127.0.0.1/ipfs/bafkqaalb"
	g.expectWith(t, []string{"Underlay-Check", "word", "If-None-Match", `"bafkqaalb"`}, file, "200 OK",
		"Underlay-Check: word public, max-age=29030400, immutable\n")
	g.expectWith(t, []string{"Underlay-Check", "word"}, file+"/x", "Underlay-Check: word no-store\n")
	g.expectWith(t, []string{"Underlay-Check", "<b>"}, file, "!Underlay-Check")
	g.expect(t, file, "!Underlay-Check")
}
