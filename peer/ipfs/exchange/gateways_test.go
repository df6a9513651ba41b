package exchange

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/exchange/offline"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/internal/weburl"
)

// fakeGateway responds in virtual time, without a connection.
type fakeGateway struct {
	serve    http.HandlerFunc
	requests atomic.Int64
}

func (f *fakeGateway) RoundTrip(r *http.Request) (*http.Response, error) {
	f.requests.Add(1)
	w := httptest.NewRecorder()
	f.serve(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// use gives a node gateways, which never get a request for a denied block.
func (n *node) use(denied cid.Cid, handlers ...http.HandlerFunc) (fakes []*fakeGateway) {
	var urls []weburl.URL
	for i := range handlers {
		urls = append(urls, weburl.URL("http://"+strings.Repeat("g", i+1)+".test"))
	}
	n.UseGateways(Gateways{URLs: urls, Denied: denied.Equals, Logger: slog.New(slog.DiscardHandler)})
	for i, g := range n.gateways.Load().all {
		fakes = append(fakes, &fakeGateway{serve: handlers[i]})
		g.client.Transport = fakes[i]
	}
	return fakes
}

// newSingleNode returns a node without members, whose wider network finds nothing.
func newSingleNode(t *testing.T) *node {
	n := newSimulatedCluster(t, 1)[0]
	n.Exchange.bitswap = searchingExchange{n.bitswap, func() {}}
	return n
}

const latency = 100 * time.Millisecond

// serveBlocks is a gateway with some blocks.
func serveBlocks(list ...blocks.Block) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		syncs.Sleep(r.Context(), latency)
		for _, b := range list {
			if b.Cid().String() == path.Base(r.URL.Path) && r.URL.RawQuery == "format=raw" {
				_, _ = w.Write(b.RawData())
				return
			}
		}
		http.NotFound(w, r)
	}
}

func respondWith(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if header != nil {
			w.Header().Set(header[0], header[1])
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func hanging(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// once serves the first request with one handler, and the others with another.
func once(first, later http.HandlerFunc) http.HandlerFunc {
	var asked atomic.Bool
	return func(w http.ResponseWriter, r *http.Request) {
		if asked.Swap(true) {
			later(w, r)
		} else {
			first(w, r)
		}
	}
}

// timed returns how long a fetch takes, or never.
func timed(ctx context.Context, fetch func(context.Context, exchange.Fetcher, cid.Cid) error,
	from exchange.Fetcher, c cid.Cid) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, 2*gatewayTimeout)
	defer cancel()
	began := time.Now()
	if fetch(ctx, from, c) != nil {
		return never
	}
	return time.Since(began)
}

const never = time.Duration(-1)

// A faulty gateway delays no other source. If it is the only one, a pin asks it again after a
// bounded time, and a gateway request only if that makes sense.
func TestFaultyGateways(t *testing.T) {
	block := makeBlocks(1, 100)[0]
	for name, c := range map[string]struct {
		fault   http.HandlerFunc
		retry   time.Duration
		pinOnly bool
	}{
		"wrong block":     {respondWith(200, "other"), firstPause, true},
		"oversized":       {respondWith(200, strings.Repeat("x", maxGatewayBlock+1)), firstPause, true},
		"404":             {respondWith(404, ""), firstPause, true},
		"429":             {respondWith(429, ""), minCooldown, false},
		"429 for a while": {respondWith(429, "", "Retry-After", "7"), 7 * time.Second, false},
		"429 for a day":   {respondWith(429, "", "Retry-After", "86400"), maxCooldown, false},
		"500":             {respondWith(500, ""), firstPause, false},
		"503":             {respondWith(503, "", "Retry-After", "9"), 9 * time.Second, false},
		"504":             {respondWith(504, "", "Retry-After", "60"), firstPause, true},
		"hanging":         {hanging, gatewayTimeout + firstPause, true},
		"to another host": {respondWith(302, "", "Location", "http://other.test/"), firstPause, true},
	} {
		for way, fetch := range fetchers() {
			t.Run(name+", "+way, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					check := func(ctx context.Context, who string, n *node, want time.Duration) {
						if got := timed(ctx, fetch, n, block.Cid()); got != want {
							t.Errorf("%s: took %s, want %s", who, got, want)
						}
					}
					n := newSingleNode(t)
					n.use(cid.Undef, c.fault, serveBlocks(block))
					check(t.Context(), "beside a good gateway", n, latency)

					n = newSimulatedCluster(t, 1)[0]
					n.bitswap.add(block)
					n.use(cid.Undef, c.fault)
					check(t.Context(), "beside the wider network", n, 0)

					pin, reader, want := newSingleNode(t), newSingleNode(t), c.retry+latency
					pin.use(cid.Undef, once(c.fault, serveBlocks(block)))
					check(Bulk(t.Context()), "a pin", pin, want)
					if c.pinOnly {
						want = never
					}
					reader.use(cid.Undef, once(c.fault, serveBlocks(block)))
					check(t.Context(), "a reader", reader, want)
				})
			})
		}
	}
}

func TestWhatGatewaysAreNotAskedFor(t *testing.T) {
	for way, fetch := range fetchers() {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				list, nodes := makeBlocks(4, 100), newSimulatedCluster(t, 2)
				n := nodes[0]
				nodes[1].put(t, list[0])
				gateway := n.use(list[1].Cid(), serveBlocks(list...))[0]
				timed(t.Context(), fetch, n, list[0].Cid())                  // a member has it
				timed(t.Context(), fetch, n, list[1].Cid())                  // it is denied
				timed(WithoutGateways(t.Context()), fetch, n, list[2].Cid()) // it is private
				timed(t.Context(), fetch, n.MembersOnly(), list[3].Cid())
				if got := gateway.requests.Load(); got != 0 {
					t.Errorf("the gateway got %d requests", got)
				}
			})
		})
	}
}

// Many blocks come side by side, from one gateway. They do so without bitswap too, and while
// gateway requests and other pins ask for content that does not exist.
func TestManyBlocksFromGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list, n := makeBlocks(1+2*window+2*gatewayRequests, 100), newSingleNode(t)
		n.Exchange.bitswap = offline.Exchange(n.store)
		wanted, absent := list[:1+2*window], list[1+2*window:]
		gateways := n.use(cid.Undef, func(w http.ResponseWriter, r *http.Request) {
			if slices.Contains(cidsOf(absent), cid.MustParse(path.Base(r.URL.Path))) {
				hanging(w, r)
			} else {
				serveBlocks(wanted...)(w, r)
			}
		}, hanging)
		ctx, leave := context.WithCancel(t.Context())
		var searches sync.WaitGroup
		defer searches.Wait()
		defer leave()
		searchInVain := func(ctx context.Context) {
			for _, b := range absent {
				searches.Go(func() { _, _ = n.GetBlock(ctx, b.Cid()) })
			}
			synctest.Wait()
		}
		searchInVain(ctx)
		pin, began := Bulk(ctx), time.Now()
		session := n.NewSession(pin)
		if _, err := session.GetBlock(pin, wanted[0].Cid()); err != nil {
			t.Fatal(err)
		}
		searchInVain(pin)
		found, _ := session.GetBlocks(pin, cidsOf(wanted[1:]))
		count := 1
		for range found {
			count++
		}
		others := gateways[1].requests.Load() - 2*gatewayRequests
		if took := time.Since(began); count != len(wanted) || took != 3*latency || others != 1 {
			t.Errorf("%d blocks in %s, with %d requests to the other gateway", count, took, others)
		}
	})
}

// Gateways that name each other ask once each, even if a proxy removes the header Via and keeps its
// requests open after the client has gone.
func TestGatewaysDoNotLoop(t *testing.T) {
	for _, size := range []int{1, 2, 5} {
		synctest.Test(t, func(t *testing.T) {
			c, nodes := makeBlocks(1, 100)[0].Cid(), make([]*node, size)
			var serving sync.WaitGroup
			visit := func(n *node) {
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				_, _ = n.GetBlock(ctx, c)
			}
			var gateways []*fakeGateway
			for i := range nodes {
				nodes[i] = newSingleNode(t)
				gateways = append(gateways, nodes[i].use(cid.Undef,
					func(w http.ResponseWriter, r *http.Request) {
						if !webget.FromPeer(r.Header) {
							t.Error("the request is not marked")
						}
						time.Sleep(latency)
						serving.Go(func() { visit(nodes[(i+1)%size]) })
						syncs.Sleep(r.Context(), 30*time.Second)
						w.WriteHeader(http.StatusGatewayTimeout)
					})...)
			}
			visit(nodes[0])
			time.Sleep(time.Hour)
			for i, g := range gateways {
				if got := g.requests.Load(); got != 1 {
					t.Fatalf("gateway %d of %d got %d requests", i, size, got)
				}
			}
			serving.Wait()
		})
	}
}
