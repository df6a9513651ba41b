package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/gatewayspec"
	"github.com/underlay/underlay/test/testkit"
)

const (
	nodeAddr    = "/ip4/45.0.0.1/tcp/4001"
	unknownName = "k51qzi5uqu5dgutdk6i1ynyzgkqngpha5xpgia3a5qqp4jsh0u4csozksxel2r"
)

// directory has one block and one name. Only one of the block's two holders has an address.
type directory struct {
	node        peer.ID
	block, name string
	record      []byte
	err         error
}

func (d directory) Holders(_ context.Context, c cid.Cid) ([]peer.ID, error) {
	if c.String() != d.block {
		return nil, d.err
	}
	return []peer.ID{"hidden", d.node}, d.err
}

func (d directory) Addrs(_ context.Context, node peer.ID) []ma.Multiaddr {
	if node != d.node {
		return nil
	}
	return []ma.Multiaddr{ma.StringCast(nodeAddr)}
}

func (d directory) Record(_ context.Context, name ipns.Name) ([]byte, error) {
	if name.String() != d.name {
		return nil, d.err
	}
	return d.record, d.err
}

// labelled gives every key the host shop.example.
type labelled struct{ noSites }

func (labelled) At(_ context.Context, address string) (Name, bool, error) {
	return Name{Addresses: []string{"shop.example"}}, strings.HasPrefix(address, "k51"), nil
}

// routingOptions returns the options of a gateway with a directory.
func routingOptions(t *testing.T, edit func(*config.Config)) (Options, directory) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	node := newNode(t, false, edit)
	d := directory{node: node.Identity, block: testkit.BlockCID("held")}
	d.name, d.record = f.Name()
	return Options{Node: node, Directory: d, Sites: labelled{}, ProviderURL: "https://" + providerHost,
		Policy: policy.Open(policy.Options{})}, d
}

// recordsIn returns the protocols and addresses in a response, and the first ID.
func recordsIn(t *testing.T, got reply) (text, first string) {
	t.Helper()
	var answer map[string][]struct {
		ID               string
		Protocols, Addrs []string
	}
	if err := json.Unmarshal(got.body, &answer); err != nil || got.StatusCode != 200 {
		t.Fatalf("got %s, %q: %v", got.Status, got.body, err)
	}
	for i, r := range append(answer["Providers"], answer["Peers"]...) {
		text += fmt.Sprint(r.Protocols, r.Addrs)
		if i == 0 {
			first = r.ID
		}
	}
	return text, first
}

func TestOwnRouting(t *testing.T) {
	o, d := routingOptions(t, nil)
	base := start(t, o).url + routingPath
	const (
		gateway = "[transport-ipfs-gateway-http] [" + providerAddr + "]"
		node    = "[transport-bitswap] [" + nodeAddr + "]"
	)
	_, gatewayID := recordsIn(t, ask(t, "GET", base+"providers/"+d.block))
	for _, c := range [][2]string{
		{"providers/" + d.block + "?filter-protocols=transport-bitswap", node},
		{"providers/" + d.block + "?filter-addrs=!http", node},
		{"providers/" + d.block, gateway + node}, // the filters have changed nothing
		{"providers/" + testkit.BlockCID("absent"), ""},
		{"peers/" + d.node.String(), node},
		{"peers/" + gatewayID, gateway},
		{"peers/" + unknownName, ""},
	} {
		got, _ := recordsIn(t, ask(t, "GET", base+c[0], "Accept", "application/x-ndjson"))
		if got != c[1] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
	if got := ask(t, "GET", base+"ipns/"+d.name); !bytes.Equal(got.body, d.record) {
		t.Errorf("got %s, %q, want the record", got.Status, got.body)
	}
	for _, path := range []string{"providers/" + d.block, "ipns/" + d.name, "ipns/" + unknownName} {
		got := ask(t, "HEAD", base+path)
		if h := got.Header; got.StatusCode != 200 || h.Get("Cache-Control") != content.CacheUntilChanged ||
			h.Get("Expires") != "" || h.Get("Access-Control-Allow-Origin") != "*" ||
			!strings.Contains(h.Get(cachetag.Header), ",") {
			t.Errorf("%s: got %s, %v", path, got.Status, h)
		}
	}
	for request, want := range map[string]int{"PUT ipns/" + d.name: 501, "PUT providers/": 501,
		"GET dht/closest/peers/" + d.block: 501, "GET providers/": 405, "GET providers/x": 400,
		"GET peers/x": 400, "GET ipns/" + d.block: 400, "OPTIONS ipns/" + d.name: 200} {
		method, path, _ := strings.Cut(request, " ")
		if got := ask(t, method, base+path); got.StatusCode != want {
			t.Errorf("%s: got %s, want %d", request, got.Status, want)
		}
	}
}

// Denied content and names get the responses for unknown ones. A failed lookup does not.
func TestOwnRoutingHides(t *testing.T) {
	o, d := routingOptions(t, nil)
	record, err := ipns.UnmarshalRecord(d.record)
	if err != nil {
		t.Fatal(err)
	}
	target, _ := record.Value()
	base := start(t, o).url + routingPath
	answer := func(path string) string {
		got := ask(t, "GET", base+path)
		maps.DeleteFunc(got.Header, func(name string, _ []string) bool {
			return name == "Date" || name == cachetag.Header || name == cachetag.SurrogateHeader
		})
		return fmt.Sprint(got.Status, got.Header, string(got.body))
	}
	block := [2]string{"providers/" + d.block, "providers/" + testkit.BlockCID("absent")}
	name := [2]string{"ipns/" + d.name, "ipns/" + unknownName}
	for rule, paths := range map[string][2]string{"/ipfs/" + d.block: block, "/ipns/" + d.name: name,
		"/ipns/shop.example": name, target.String(): name} {
		deny(t, o.Policy, rule)
		if got, want := answer(paths[0]), answer(paths[1]); got != want {
			t.Errorf("with the rule %s: got %q, want %q", rule, got, want)
		}
	}
	o.Directory = directory{err: errors.New("catching up")}
	base = start(t, o).url + routingPath
	for _, path := range []string{block[1], name[1]} {
		if got := answer(path); !strings.HasPrefix(got, "503") || !strings.Contains(got, "no-store") {
			t.Errorf("%s after a failure: got %q, want 503 and no-store", path, got)
		}
	}
}

// Either setting can turn the searches on, or the API off. Hosts serve it only if their kind does.
func TestWhereRoutingIsServed(t *testing.T) {
	const own, search, off = 501, 406, 404 // statuses of an empty PUT
	flags := []config.Flag{config.Default, config.True, config.False}
	for i, row := range [][]int{{own, search, off}, {search, search, search}, {off, search, off}} {
		o, d := routingOptions(t, func(c *config.Config) { c.Gateway.ExposeRoutingAPI = flags[i] })
		for j, want := range row {
			o.RoutingAPI = flags[j]
			if got := ask(t, "PUT", start(t, o).url+routingPath+"ipns/"+d.name); got.StatusCode != want {
				t.Errorf("kubo's %s, ours %s: got %s, want %d", flags[i], flags[j], got.Status, want)
			}
		}
	}
	o, d := routingOptions(t, nil)
	o.Hosts = map[string]Host{"*": {Kind: gatewayconf.None}, "a.test": noSite(gatewayconf.Subdomain),
		"b.test": noSite(gatewayconf.Trustless), "c.test": noSite(gatewayconf.Trustless, "/ipfs")}
	url := start(t, o).url + routingPath + "providers/" + d.block
	for host, want := range map[string]int{"a.test": 200, "b.test": 200, "localhost": 200,
		"c.test": 404, "other.test": 404} {
		if got := ask(t, "GET", url, "Host", host); got.StatusCode != want {
			t.Errorf("%s: got %s, want %d", host, got.Status, want)
		}
	}
}
