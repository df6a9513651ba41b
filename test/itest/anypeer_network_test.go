package itest

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Once a record is stored, every peer serves it, although it has cached the previous one. The
// gateway lets others cache it for its TTL, even if that is 0.
func testStoredRecordsApplyAtOnce(t *testing.T, c *Cluster) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	c.must(nil, err)
	id, err := peer.IDFromPrivateKey(key)
	c.must(nil, err)
	name := ipns.NameFromPeer(id).AsPath().String()
	for i, step := range []struct {
		command string
		ttl     time.Duration
	}{{"name/put?", time.Hour}, {"name/put?", time.Hour}, {"routing/put?", time.Hour},
		{"name/put?offline=true&", time.Hour}, {"name/put?", 0}} {
		text := fmt.Sprint("stored version ", i)
		target, err := path.NewPath("/ipfs/" + InlineCID(text))
		c.must(nil, err)
		record, err := ipns.NewRecord(key, target, uint64(i), time.Now().Add(2*time.Hour), step.ttl)
		c.must(nil, err)
		raw, err := ipns.MarshalRecord(record)
		c.must(nil, err)
		through := c.Peers[i%len(c.Peers)].balanced()
		c.must(through.Upload(step.command+"allow-offline=true&arg="+name, raw))
		for _, p := range c.Peers {
			for _, mode := range []string{"offline=true", "offline=false"} {
				c.must(nil, p.reads(text, "cat", name, mode))
				c.must(nil, p.reads(target.String(), "name/resolve", name, mode))
				c.must(nil, p.reads(string(raw), "name/get", name, mode))
			}
			resp, err := p.http.Get(p.Gateway + name)
			c.must(nil, err)
			page, err := ReadResponse(resp)
			cache := resp.Header.Get("Cache-Control")
			if err != nil || string(page) != text || (cache == "public, max-age=0") != (step.ttl == 0) {
				t.Errorf("the gateway of %s after record %d with the TTL %s: %q, %q, %v", p.Name, i,
					step.ttl, page, cache, err)
			}
		}
	}
}

// pin/remote/add names the nodes that have the content, whichever peer receives it. They dial the
// service's node.
func testOriginsHoldTheContent(t *testing.T, c *Cluster) {
	delegate, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"))
	c.must(nil, err)
	defer delegate.Close()
	origins := make(chan []string, 1)
	service := httptest.NewServer(pinsAtOnce(origins,
		fmt.Sprint(delegate.Addrs()[0], "/p2p/", delegate.ID())))
	defer service.Close()
	c.must(c.Peers[0].RPC("pin/remote/service/add", "origins", service.URL, "key"))
	first, second, third := c.Peers[0], c.Peers[1], c.Peers[2]
	for name, row := range map[string]struct {
		store func(smallFolder)
		want  []*Peer
	}{
		"unpinned": {func(f smallFolder) { addUnpinned(c, first, f) }, []*Peer{first}},
		"one copy": {func(f smallFolder) { pinOneCopy(c, second, f) }, []*Peer{second}},
		"absent":   {func(smallFolder) {}, nil},
		"a cached root": {func(f smallFolder) {
			putBlocks(c, first, f)
			c.must(third.RPC("block/get", f[2].Cid().String()))
		}, []*Peer{first}},
		"spread": {func(f smallFolder) {
			first.mustPut(t, f[0].RawData())
			c.must(second.Upload("block/put?cid-codec=dag-pb", f[1].RawData()))
			c.must(second.Upload("block/put?cid-codec=dag-pb", f[2].RawData()))
		}, []*Peer{first, second}},
	} {
		folder, want := newFolder(t, "origins "+name), make(map[string]bool)
		row.store(folder)
		for _, p := range row.want {
			want[p.nodeID(t)] = true
		}
		for _, p := range []*Peer{third, first, second} {
			c.must(nil, p.reads(`"Status":"pinned"`, "pin/remote/add", folder[2].Cid().String(),
				"service=origins", "name="+name))
			got := make(map[string]bool)
			for _, addr := range <-origins {
				got[addr[strings.LastIndex(addr, "/")+1:]] = true
			}
			if !maps.Equal(got, want) {
				t.Errorf("%s, through %s: the origins are %v, want %v", name, p.Name, got, want)
			}
		}
	}
	c.must(second.RPC("swarm/disconnect", "/p2p/"+delegate.ID().String()))
	c.must(third.RPC("pin/remote/add", second.mustPut(t, []byte("dial")), "service=origins"))
	Eventually(t, 30*time.Second,
		func() error { return second.reads(delegate.ID().String(), "swarm/peers") })
	c.must(first.RPC("pin/remote/service/rm", "origins"))
}

// pinsAtOnce is a pinning service that reports each pin as queued, and then as pinned. It sends the
// origins of each request to a channel.
func pinsAtOnce(origins chan<- []string, delegate string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := "pinned"
		if r.Method == http.MethodPost {
			var pin struct{ Origins []string }
			_ = json.NewDecoder(r.Body).Decode(&pin) // the test then misses the origins
			origins <- pin.Origins
			status = "queued"
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"requestid":"1","status":%q,"created":"2026-01-01T00:00:00Z",`+
			`"pin":{"cid":"bafkqaaa"},"delegates":[%q]}`, status, delegate)
	})
}
