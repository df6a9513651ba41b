package prefetch

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/peer"
)

// transport replies as f does.
type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

func respond(status int) *http.Response {
	return &http.Response{StatusCode: status, Status: http.StatusText(status), Body: http.NoBody}
}

// makeBlocks makes n different blocks of 1 MiB.
func makeBlocks(n int) []blocks.Block {
	all := make([]blocks.Block, n)
	for i := range all {
		data := make([]byte, 1<<20)
		binary.BigEndian.PutUint64(data, uint64(i))
		all[i] = blocks.NewBlock(data)
	}
	return all
}

// store says, as the node does, that an upload has stored a block.
func store(u *Upload, b blocks.Block) { u.NoteStored([]blocks.Block{b}) }

func holders(ids ...peer.ID) func(context.Context) ([]peer.ID, error) {
	return func(context.Context) ([]peer.ID, error) { return ids, nil }
}

// What a large upload stores is announced to every holder, also after one has refused a list.
func TestLargeUploadIsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := map[string][]cid.Cid{}
		refused := false
		lists := make(chan struct{}, 1)
		a := New(Options{
			Transport: transport(func(r *http.Request) (*http.Response, error) {
				lists <- struct{}{}
				defer func() { <-lists }()
				if r.URL.Host == peer.ID("b").String() && !refused {
					refused = true
					return respond(http.StatusServiceUnavailable), nil
				}
				cids, err := readList(r.Body)
				got[r.URL.Host] = append(got[r.URL.Host], cids...)
				return respond(http.StatusNoContent), err
			})})
		u := a.Begin(t.Context(), holders("a", "b"))
		all := makeBlocks(12)
		for _, b := range all {
			store(u, b)
			synctest.Wait()
		}
		time.Sleep(2 * retryPause) // of the synctest clock
		if ids := u.Holders(); !slices.Contains(ids, "a") || !slices.Contains(ids, "b") {
			t.Errorf("the holders are %v", ids)
		}
		u.End()
		want := []cid.Cid{all[8].Cid(), all[9].Cid(), all[10].Cid(), all[11].Cid()}
		if a := got[peer.ID("a").String()]; !slices.Equal(a, want) {
			t.Errorf("one holder learns of %v, want %v", a, want)
		}
		if b := got[peer.ID("b").String()]; !slices.Equal(b, want[1:]) {
			t.Errorf("the one that has refused the first list learns of %v, want %v", b, want[1:])
		}
	})
}

// An upload goes on while its holders are chosen. They must learn of those blocks too.
func TestBlocksDuringTheChoiceAreAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []cid.Cid
		p := New(Options{Transport: transport(func(r *http.Request) (*http.Response, error) {
			cids, err := readList(r.Body)
			got = append(got, cids...)
			return respond(http.StatusNoContent), err
		})})
		chosen := make(chan []peer.ID)
		u := p.Begin(t.Context(), func(context.Context) ([]peer.ID, error) { return <-chosen, nil })
		all := makeBlocks(10)
		for _, b := range all {
			store(u, b)
		}
		chosen <- []peer.ID{"a"}
		synctest.Wait()
		u.End()
		if want := []cid.Cid{all[8].Cid(), all[9].Cid()}; !slices.Equal(got, want) {
			t.Errorf("the holder learns of %v, want %v", got, want)
		}
	})
}

// Only the root goes to the holders, once, and only if it is small.
func TestSmallRootIsOffered(t *testing.T) {
	var offered []cid.Cid
	a := New(Options{Offer: func(b blocks.Block, to []peer.ID) {
		if offered = append(offered, b.Cid()); !slices.Equal(to, []peer.ID{"a"}) {
			t.Errorf("offered to %v, want a", to)
		}
	}})
	u := a.Begin(t.Context(), holders())
	defer u.End()
	root, large := blocks.NewBlock([]byte("root")), makeBlocks(1)[0]
	for _, b := range []blocks.Block{large, root, blocks.NewBlock([]byte("wrapper"))} {
		store(u, b)
	}
	for _, c := range []cid.Cid{large.Cid(), root.Cid(), root.Cid(), blocks.NewBlock(nil).Cid()} {
		u.Offer(c, []peer.ID{"a"})
	}
	if want := []cid.Cid{root.Cid()}; !slices.Equal(offered, want) {
		t.Errorf("offered %v, want %v", offered, want)
	}
}

func TestSmallUploadIsNotAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := New(Options{}).Begin(t.Context(), func(context.Context) ([]peer.ID, error) {
			t.Error("somebody looks for holders")
			return nil, nil
		})
		for _, b := range makeBlocks(7) {
			store(u, b)
		}
		synctest.Wait()
		u.End()
		if ids := u.Holders(); ids != nil {
			t.Errorf("its holders are %v", ids)
		}
	})
}

// An upload takes no time for a holder that hangs or a cluster that chooses none.
func TestUploadNeverWaits(t *testing.T) {
	hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	o := Options{Transport: transport(func(r *http.Request) (*http.Response, error) {
		return nil, hang(r.Context())
	})}
	for name, choose := range map[string]func(context.Context) ([]peer.ID, error){
		"a holder hangs":        holders("a"),
		"no holders are chosen": func(ctx context.Context) ([]peer.ID, error) { return nil, hang(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				u := New(o).Begin(t.Context(), choose)
				block := makeBlocks(1)[0]
				for range 2 * maxQueuedLists {
					store(u, block)
				}
				synctest.Wait()
				store(u, block)
				u.End()
				store(u, block) // a straggler
				if took := time.Since(began); took > 0 {
					t.Errorf("it took %s", took)
				}
			})
		})
	}
}

// members stands for the other peers. They have every block.
type members struct {
	exchange.SessionExchange
	all     []blocks.Block
	mu      sync.Mutex
	fetched []cid.Cid
}

func (m *members) NewSession(context.Context) exchange.Fetcher { return m }

func (m *members) GetBlock(_ context.Context, c cid.Cid) (blocks.Block, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fetched = append(m.fetched, c)
	return m.all[slices.IndexFunc(m.all, func(b blocks.Block) bool { return b.Cid() == c })], nil
}

func TestAnnouncedBlocksAreFetched(t *testing.T) {
	all := makeBlocks(3)
	list := slices.Concat(all[0].Cid().Bytes(), all[1].Cid().Bytes(), all[2].Cid().Bytes())
	nearlyFull := func(yes bool, err error) func() (bool, error) {
		return func() (bool, error) { return yes, err }
	}
	for name, test := range map[string]struct {
		list       io.Reader
		nearlyFull func() (bool, error)
		status     int
		fetched    int
	}{
		"those that are not here": {bytes.NewReader(list), nearlyFull(false, nil), http.StatusNoContent, 2},
		"no room": {bytes.NewReader(list), nearlyFull(true, nil),
			http.StatusServiceUnavailable, 0},
		"room unknown": {bytes.NewReader(list), nearlyFull(false, errors.New("no disk")),
			http.StatusServiceUnavailable, 0},
		"cut off": {bytes.NewReader(list[:len(list)-1]), nearlyFull(false, nil),
			http.StatusBadRequest, 0},
		"nonsense": {strings.NewReader("nonsense"), nearlyFull(false, nil),
			http.StatusBadRequest, 0},
		"too long": {bytes.NewReader(bytes.Repeat(list, maxList/len(list)+1)),
			nearlyFull(false, nil), http.StatusBadRequest, 0},
	} {
		t.Run(name, func(t *testing.T) {
			here := blockstore.NewBlockstore(dssync.MutexWrap(datastore.NewMapDatastore()))
			if err := here.Put(t.Context(), all[1]); err != nil {
				t.Fatal(err)
			}
			m := &members{all: all}
			w := httptest.NewRecorder()
			New(Options{Blocks: here, Members: m, NearlyFull: test.nearlyFull}).ServeHTTP(w,
				httptest.NewRequest(http.MethodPost, Path, test.list))
			if w.Code != test.status || len(m.fetched) != test.fetched ||
				slices.Contains(m.fetched, all[1].Cid()) {
				t.Errorf("status %d, want %d; fetched %v", w.Code, test.status, m.fetched)
			}
			for _, c := range m.fetched {
				if stored, err := here.Has(t.Context(), c); !stored {
					t.Errorf("block %s is not stored: %v", c, err)
				}
			}
		})
	}
}
