package exchange

import (
	"context"
	"net/http"
	"path"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// speed describes a source: it sends width blocks at a time, each in some milliseconds. If later is
// set, that is the time after its first 100 requests. A negative time is a gateway's 404.
type speed struct{ width, millis, later int }

// transfer returns a function that takes the time of one block, and reports whether it is sent.
func (s speed) transfer(requests *atomic.Int64) func(context.Context) bool {
	slots := make(chan struct{}, s.width)
	var count atomic.Int64
	return func(ctx context.Context) bool {
		requests.Add(1)
		millis := s.millis
		if count.Add(1) > 100 && s.later != 0 {
			millis = s.later
		}
		if millis < 0 || syncs.Send(ctx, slots, struct{}{}) != nil {
			return false
		}
		defer func() { <-slots }()
		return syncs.Sleep(ctx, time.Duration(millis)*time.Millisecond)
	}
}

// fetchAsPin gets blocks with concurrent calls of GetBlock.
func fetchAsPin(t *testing.T, from exchange.Fetcher, cids []cid.Cid, width int) {
	var calls errgroup.Group
	calls.SetLimit(width)
	for _, c := range cids {
		calls.Go(func() error { return fetchers()["GetBlock"](t.Context(), from, c) })
	}
	testkit.Must(t, calls.Wait())
}

// fetchAsReader gets blocks with consecutive calls of GetBlocks.
func fetchAsReader(t *testing.T, from exchange.Fetcher, cids []cid.Cid, width int) {
	for part := range slices.Chunk(cids, width) {
		found, err := from.GetBlocks(t.Context(), part)
		testkit.Must(t, err)
		for range part {
			if <-found == nil {
				t.Fatal("a block is missing")
			}
		}
	}
}

// The fast source alone needs a second, and the slow ones at least six.
func TestFasterSourceWins(t *testing.T) {
	list := makeBlocks(1+20*window, 10)
	fast, narrow, far := speed{window, 50, 0}, speed{4, 40, 0}, speed{window, 400, 0}
	slowing, dying := speed{window, 20, 500}, speed{window, 20, 1e6}
	for name, sources := range map[string][]speed{ // the first one is the wider network
		"narrow bitswap":     {narrow, fast},
		"narrow gateway":     {fast, narrow},
		"far bitswap":        {far, fast},
		"far gateway":        {fast, far},
		"equal":              {fast, fast},
		"several gateways":   {far, narrow, fast, far},
		"bitswap slows down": {slowing, fast},
		"gateway slows down": {fast, slowing},
		"bitswap dies":       {dying, fast},
		"gateway dies":       {fast, dying},
		"gateway has a part": {fast, {window, 20, -1}},
	} {
		for way, fetch := range map[string]func(*testing.T, exchange.Fetcher, []cid.Cid, int){
			"pin": fetchAsPin, "reader": fetchAsReader} {
			t.Run(name+", "+way, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var requests atomic.Int64
					n, network := newTimedNode(t, list...)
					transfer := sources[0].transfer(&requests)
					network.transfer = func(ctx context.Context) { transfer(ctx) }
					var gateways []http.HandlerFunc
					for _, s := range sources[1:] {
						gateways = append(gateways, network.asGateway(s.transfer(&requests)))
					}
					n.use(cid.Undef, gateways...)
					session, began := n.NewSession(t.Context()), time.Now()
					fetch(t, session, cidsOf(list[:1]), 1)
					fetch(t, session, cidsOf(list[1:]), window)
					took, asked := time.Since(began), int(requests.Load())
					if took > 5*time.Second || asked > len(list)*5/4 {
						t.Errorf("%d blocks took %s and %d requests", len(list), took, asked)
					}
				})
			})
		}
	}
}

// asGateway serves the network's blocks.
func (n *timedNetwork) asGateway(transfer func(context.Context) bool) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		if !transfer(r.Context()) {
			http.NotFound(out, r)
			return
		}
		_, _ = out.Write(n.has[cid.MustParse(path.Base(r.URL.Path))].RawData())
	}
}

func TestMissingBlocksHideNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := makeBlocks(batchSize, 10)
		n, _ := newTimedNode(t, list[batchSize-1])
		n.use(cid.Undef, hanging)
		ctx, cancel := context.WithTimeout(t.Context(), 2*firstPause)
		defer cancel()
		if found, _ := n.GetBlocks(ctx, cidsOf(list)); <-found == nil {
			t.Error("the block has not arrived")
		}
	})
}

// A gateway gets more requests for small blocks, unless it is busy or near.
func TestExtraRequests(t *testing.T) {
	list := makeBlocks(400, 10)
	for name, c := range map[string]struct {
		first http.HandlerFunc
		want  int
	}{
		"distant": {serveBlocks(list[0]), gatewayRequests + extraRequests},
		"busy":    {respondWith(http.StatusTooManyRequests, ""), gatewayRequests},
		"near":    {respondWith(http.StatusOK, string(list[0].RawData())), gatewayRequests},
	} {
		synctest.Test(t, func(t *testing.T) {
			n, serve := newSingleNode(t), once(c.first, serveBlocks(list[:150]...))
			gateway, session := n.use(cid.Undef, serve)[0], n.NewSession(t.Context())
			fetchAsPin(t, session, cidsOf(list[:150]), 1)
			gateway.requests.Store(0)
			inBackground(t, list[150:], func(c cid.Cid) { _, _ = session.GetBlock(t.Context(), c) })
			if got := int(gateway.requests.Load()); got != c.want {
				t.Errorf("%s: %d requests are running, want %d", name, got, c.want)
			}
		})
	}
}

// A fetch whose root is already stored begins with many blocks, and without a measured source.
func TestWideStartIsNotDownloadedTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := makeBlocks(512, 10)
		n, network := newTimedNode(t, list...)
		var requests atomic.Int64
		n.use(cid.Undef, network.asGateway(speed{len(list), 10, 0}.transfer(&requests)))
		fetchAsPin(t, n.NewSession(t.Context()), cidsOf(list), len(list))
		if got := network.count(); got > len(list)/2 {
			t.Errorf("the slower source got %d requests", got)
		}
	})
}
