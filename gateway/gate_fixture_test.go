package gateway

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/testkit"
)

// pinList is a peer's applied pins, by their hashes.
type pinList struct {
	hashes  sync.Map
	applied atomic.Uint64
	lookups atomic.Int64
	catchUp func() error // nil: the peer is up to date
	damaged error
}

func (l *pinList) set(c cid.Cid, pinned bool) {
	l.hashes.Store(string(c.Hash()), pinned)
	l.applied.Add(1)
}

func (l *pinList) IsPin(_ context.Context, c cid.Cid) (bool, error) {
	l.lookups.Add(1)
	pinned, _ := l.hashes.Load(string(c.Hash()))
	return pinned == true && l.damaged == nil, l.damaged
}

func (l *pinList) Applied() uint64 { return l.applied.Load() }

func (l *pinList) CatchUp(context.Context) error {
	if l.catchUp == nil {
		return nil
	}
	return l.catchUp()
}

// rootNames gives each root a published name with the label ROOT and the domain ROOT.test, and the
// DNSLink ROOT.linked.test.
type rootNames struct {
	noSites
	namesys.NameSystem
	roots   map[string]cid.Cid
	lookups atomic.Int64
}

func (n *rootNames) At(_ context.Context, address string) (Name, bool, error) {
	label := strings.TrimSuffix(address, ".test")
	return Name{Title: label, Addresses: []string{label, label + ".test"}}, n.roots[label].Defined(), nil
}

func (n *rootNames) IsDirect(_ context.Context, address string) bool {
	return !strings.HasSuffix(address, ".linked.test")
}

func (n *rootNames) Resolve(_ context.Context, p path.Path,
	_ ...namesys.ResolveOption) (r namesys.Result, err error) {
	n.lookups.Add(1)
	root := n.roots[strings.TrimSuffix(strings.TrimSuffix(p.Segments()[1], ".test"), ".linked")]
	if !root.Defined() {
		return r, namesys.ErrMissingDNSLinkRecord
	}
	r.Path, err = path.NewPath("/ipfs/" + root.String() + "/" + strings.Join(p.Segments()[2:], "/"))
	return r, err
}

// gated is a gateway that stores a pinned folder and a foreign one. It names an inline folder too,
// which links to the foreign one's entries.
type gated struct {
	*running
	node  *core.IpfsNode
	pins  *pinList
	names *rootNames
}

const (
	appOrigin     = "https://app.example.org"
	listedAddress = "192.0.2.7"
	gatedText     = "the text of a file"
)

func startGated(t *testing.T, withoutKey string, edit func(*Options)) gated {
	g := gated{node: newNode(t, false, nil), pins: &pinList{},
		names: &rootNames{roots: make(map[string]cid.Cid)}}
	for _, name := range []string{"pinned", "foreign"} {
		g.names.roots[name] = add(t, g.node, folder(map[string]string{"f": gatedText, "d/e": name,
			"index.html": "<script>document.title = '" + name + "'</script>"})).RootCid()
	}
	g.names.roots["inline"] = inlineFolder(t, map[string]cid.Cid{
		"f": cid.MustParse(testkit.BlockCID(gatedText)),
		"d": add(t, g.node, folder(map[string]string{"e": "foreign"})).RootCid()})
	g.pins.set(g.names.roots["pinned"], true)
	g.node.Namesys = g.names
	o := Options{Node: g.node, Pins: g.pins, Sites: g.names,
		Hosts: map[string]Host{"dweb.test": {Kind: gatewayconf.Subdomain}},
		Trust: Trust{Proxies: prefixes("127.0.0.0/8"),
			Headers: []string{"X-Forwarded-For", "X-Forwarded-Proto"}},
		Private: map[string]http.Handler{gatewayconf.PrivatePath + "link": http.HandlerFunc(
			func(http.ResponseWriter, *http.Request) {})},
		Access: Access{WithoutKey: withoutKey, Addresses: prefixes(listedAddress + "/32"),
			Origins: []string{appOrigin, "https://*.apps.example.org"}}}
	if edit != nil {
		edit(&o)
	}
	g.running = start(t, o)
	return g
}

// get sends a request for HOST/PATH, without following redirects. An empty host is an IP address.
func (g gated) get(t *testing.T, method, address string, header ...string) reply {
	t.Helper()
	host, at, _ := strings.Cut(address, "/")
	if host != "" {
		header = slices.Concat(header, []string{"Host", host})
	}
	return ask(t, method, g.url+"/"+at, header...)
}

func inlineCID(t *testing.T, codec uint64, block []byte) cid.Cid {
	hash, err := multihash.Sum(block, multihash.IDENTITY, -1)
	testkit.Must(t, err)
	return cid.NewCidV1(codec, hash)
}

func inlineFolder(t *testing.T, entries map[string]cid.Cid) cid.Cid {
	dir := merkledag.NodeWithData(unixfs.FolderPBData())
	for name, entry := range entries {
		testkit.Must(t, dir.AddRawLink(name, &ipld.Link{Cid: entry}))
	}
	return inlineCID(t, cid.DagProtobuf, dir.RawData())
}

// terms names how a response may be used: public, private, sandboxed (and public), or refused.
func terms(got reply) string {
	caching := got.Header.Get("Cache-Control")
	sandboxed := slices.Contains(got.Header["Content-Security-Policy"], "sandbox")
	switch {
	case got.StatusCode == http.StatusForbidden && caching == "no-store":
		return "refused"
	case got.StatusCode >= 400:
	case strings.HasPrefix(caching, "public") && !sandboxed:
		return "public"
	case strings.HasPrefix(caching, "public"):
		return "sandboxed"
	case strings.HasPrefix(caching, "private") && sandboxed && !strings.Contains(caching, "public") &&
		!strings.Contains(caching, "s-maxage") && got.Header.Get("Cdn-Cache-Control") == "no-store":
		return "private"
	}
	return got.Status + ", " + caching
}
