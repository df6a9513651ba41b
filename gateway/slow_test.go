package gateway

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/files"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/test/testkit"
)

// source is an exchange with the blocks of another node. Each request first passes a function.
type source struct {
	exchange.Interface
	from   *core.IpfsNode
	before func(context.Context) error
}

func (s source) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := s.before(ctx); err != nil {
		return nil, err
	}
	return s.from.Blockstore.Get(ctx, c)
}

// fetchingFrom returns an empty node that has a source.
func fetchingFrom(t *testing.T, from *core.IpfsNode,
	before func(context.Context) error) *core.IpfsNode {
	node := newNode(t, false, nil)
	node.Blocks = blockservice.New(node.Blockstore, source{node.Exchange, from, before})
	return node
}

const shortTimeout = 50 * time.Millisecond

// slowly takes longer than a request waits, and starts anew each time.
func slowly(ctx context.Context) error {
	syncs.Sleep(ctx, 3*shortTimeout)
	return ctx.Err()
}

// download returns the status of a response, or 0 if it is aborted.
func download(t *testing.T, url string) int {
	res, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if _, err := io.Copy(io.Discard, res.Body); err != nil {
		return 0
	}
	return res.StatusCode
}

func awaitSuccess(t *testing.T, url string) {
	t.Helper()
	testkit.Eventually(t, 20*time.Second, "a retry succeeds",
		func() bool { return download(t, url) == http.StatusOK })
}

func TestPrefetchAfterATimeout(t *testing.T) {
	provider := newNode(t, false, nil)
	data := slices.Concat(bytes.Repeat([]byte("a"), 256<<10), bytes.Repeat([]byte("b"), 300<<10))
	file := add(t, provider, files.NewBytesFile(data))
	folder := add(t, provider,
		files.NewMapDirectory(map[string]files.Node{"f": files.NewBytesFile(data)}))
	for name, path := range map[string]string{"file": file.String(), "path": folder.String() + "/f",
		"block": file.String() + "?format=raw", "CAR": folder.String() + "?format=car",
		"cached header": file.String()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var fast atomic.Bool
			node := fetchingFrom(t, provider, func(ctx context.Context) error {
				if fast.Load() {
					return nil
				}
				return slowly(ctx)
			})
			url := start(t, Options{Node: node, Limits: Limits{RetrievalTimeout: shortTimeout}}).url + path
			if name == "cached header" { // later requests bypass the slots, and their timeout
				fast.Store(true)
				ask(t, http.MethodGet, url, "Range", "bytes=0-0")
				fast.Store(false)
			}
			awaitSuccess(t, url)
		})
	}
}

// A slow provider drops the blocks that it sends side by side.
func TestRetryDoesNotReadAheadOfASlowFetch(t *testing.T) {
	provider, data := newNode(t, false, nil), make([]byte, 4*256<<10)
	for i := range 4 {
		data[i*256<<10] = byte(i)
	}
	file := add(t, provider, files.NewBytesFile(data))
	var running atomic.Int64
	node := fetchingFrom(t, provider, func(ctx context.Context) error {
		defer running.Add(-1)
		running.Add(1)
		crowded := false
		for range 15 {
			syncs.Sleep(ctx, shortTimeout/5)
			crowded = crowded || running.Load() > 2 // the fetch in the background, and a retry
		}
		if crowded {
			return context.DeadlineExceeded
		}
		return ctx.Err()
	})
	g := start(t, Options{Node: node, Limits: Limits{RetrievalTimeout: shortTimeout}})
	awaitSuccess(t, g.url+file.String())
}

// The content may have appeared since the first request, so a retry has a search of its own.
func TestRetryDoesNotWaitForTheEarlierSearch(t *testing.T) {
	provider := newNode(t, false, nil)
	file := add(t, provider, files.NewBytesFile([]byte("late")))
	var searches atomic.Int64
	node := fetchingFrom(t, provider, func(ctx context.Context) error {
		if searches.Add(1) <= 2 {
			<-ctx.Done()
		}
		return ctx.Err()
	})
	url := start(t, Options{Node: node, Limits: Limits{RetrievalTimeout: shortTimeout}}).url +
		file.String()
	testkit.Eventually(t, 20*time.Second, "the fetch goes on", func() bool {
		return searches.Load() == 2 || searches.Load() == 0 && download(t, url) == 200
	})
	awaitSuccess(t, url)
}

func TestRequestsOfPeersAreNotPassedOn(t *testing.T) {
	type marked struct{}
	provider := newNode(t, false, nil)
	var passedOn atomic.Bool
	g := start(t, Options{
		Node: fetchingFrom(t, provider, func(ctx context.Context) error {
			passedOn.Store(ctx.Value(marked{}) == nil)
			return nil
		}),
		WithoutGateways: func(ctx context.Context) context.Context {
			return context.WithValue(ctx, marked{}, true)
		}})
	for _, c := range []struct {
		query, via string
		want       bool
	}{
		{"?format=raw", webget.Via, false}, {"?format=raw", webget.Via + ", 2.0 cdn.test", false},
		{"?format=raw", "2.0 cdn.test", true}, {"", webget.Via, true},
	} {
		file := add(t, provider, files.NewBytesFile([]byte(c.query+c.via)))
		got := ask(t, http.MethodGet, g.url+file.String()+c.query, "Via", c.via)
		if got.StatusCode != 200 || passedOn.Load() != c.want {
			t.Errorf("%+v: status %d, passed on: %t", c, got.StatusCode, passedOn.Load())
		}
	}
}
