package limits

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange/offline"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	cbornode "github.com/ipfs/go-ipld-cbor"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"
)

// store holds blocks in memory, with both backends on it.
type store struct {
	t     testing.TB
	dag   ipld.DAGService
	stock *boxo.BlocksBackend
	*backend
}

func newStore(t testing.TB, depth int) *store {
	t.Helper()
	blocks := blockstore.NewBlockstore(dssync.MutexWrap(datastore.NewMapDatastore()))
	service := blockservice.New(blockstore.NewIdStore(blocks), offline.Exchange(blocks))
	stock, err := boxo.NewBlocksBackend(service)
	if err != nil {
		t.Fatal(err)
	}
	b := Backend(stock, service, depth).(*backend)
	return &store{t, merkledag.NewDAGService(service), stock, b}
}

// put stores nodes and returns the last one.
func (s *store) put(nodes ...ipld.Node) ipld.Node {
	s.t.Helper()
	if err := s.dag.AddMany(s.t.Context(), nodes); err != nil {
		s.t.Fatal(err)
	}
	return nodes[len(nodes)-1]
}

// directory stores a directory of the given entries, named 0, 1, ...
func (s *store) directory(entries ...ipld.Node) ipld.Node {
	s.t.Helper()
	node := merkledag.NodeWithData(unixfs.FolderPBData())
	err := node.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.SHA2_256})
	for i, e := range entries {
		err = errors.Join(err, node.AddNodeLink(fmt.Sprint(i), e))
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return s.put(node)
}

// chain stores nested directories.
func (s *store) chain(depth int) ipld.Node {
	node := s.put(merkledag.NewRawNode([]byte("the bottom")))
	for range depth {
		node = s.directory(node)
	}
	return node
}

func (s *store) cbor(v any) ipld.Node {
	s.t.Helper()
	node, err := cbornode.WrapObject(v, multihash.SHA2_256, -1)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.put(node)
}

// car reads a CAR of a path.
func (s *store) car(from interface {
	GetCAR(context.Context, path.ImmutablePath, boxo.CarParams) (boxo.ContentPathMetadata,
		io.ReadCloser, error)
}, p string, params boxo.CarParams) (boxo.ContentPathMetadata, []byte, error) {
	s.t.Helper()
	parsed, err := path.NewPath(p)
	if err != nil {
		s.t.Fatal(err)
	}
	immutable, err := path.NewImmutablePath(parsed)
	if err != nil {
		s.t.Fatal(err)
	}
	md, stream, err := from.GetCAR(s.t.Context(), immutable, params)
	if err != nil {
		return md, nil, err
	}
	defer stream.Close()
	body, err := io.ReadAll(stream)
	return md, body, err
}

// A CAR must have the same blocks as that of the stock handler, in the same order.
func TestCARMatchesStockHandler(t *testing.T) {
	s := newStore(t, 0)
	a, b := s.put(merkledag.NewRawNode([]byte("a"))), s.put(merkledag.NewRawNode([]byte("b")))
	sum, err := multihash.Sum([]byte("inline"), multihash.IDENTITY, -1)
	if err != nil {
		t.Fatal(err)
	}
	inline := s.put(merkledag.NewRawNode([]byte("c")))
	inner := s.directory(a, b, a)
	tree := s.directory(inner, a, inner, s.directory(b, inner))
	object := s.cbor(map[string]any{"z": a.Cid(), "list": []any{b.Cid(), inner.Cid(),
		cid.NewCidV1(cid.Raw, sum)}, "n": 1})
	missing := s.cbor([]any{a.Cid(), merkledag.NewRawNode([]byte("nowhere")).Cid(), b.Cid()})
	for _, p := range []string{
		"/ipfs/" + a.Cid().String(), "/ipfs/" + tree.Cid().String(),
		"/ipfs/" + tree.Cid().String() + "/3/1",
		"/ipfs/" + tree.Cid().String() + "/0/2", "/ipfs/" + tree.Cid().String() + "/absent",
		"/ipfs/" + object.Cid().String(),
		"/ipfs/" + object.Cid().String() + "/list", "/ipfs/" + object.Cid().String() + "/list/1/0",
		"/ipfs/" + missing.Cid().String(),
		"/ipfs/" + s.directory().Cid().String(), "/ipfs/" + s.chain(50).Cid().String(),
		"/ipfs/" + s.directory(inline, object).Cid().String(),
	} {
		for _, scope := range []boxo.DagScope{boxo.DagScopeAll, boxo.DagScopeEntity, boxo.DagScopeBlock} {
			for _, dups := range []boxo.DuplicateBlocksPolicy{boxo.DuplicateBlocksIncluded,
				boxo.DuplicateBlocksExcluded} {
				params := boxo.CarParams{Scope: scope, Order: boxo.DagOrderDFS, Duplicates: dups}
				wantMD, want, wantErr := s.car(s.stock, p, params)
				gotMD, got, err := s.car(s.backend, p, params)
				if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) ||
					fmt.Sprint(gotMD) != fmt.Sprint(wantMD) {
					t.Errorf("%s, %s, duplicates %v:\n%d bytes, %v, %v\nwant\n%d bytes, %v, %v", p, scope,
						dups.Bool(), len(got), err, gotMD, len(want), wantErr, wantMD)
				}
			}
		}
	}
	if !s.cids.TryAcquire(maxTrackedCIDs) {
		t.Error("a part of the budget is lost")
	}
}

// The memory for a CAR of a deep DAG grows with its blocks. The stock handler takes 9 GB for this
// one.
func TestCARofADeepDAG(t *testing.T) {
	s := newStore(t, 0)
	root := s.chain(10_000)
	_, body, err := s.car(s.backend, "/ipfs/"+root.Cid().String(),
		boxo.CarParams{Scope: boxo.DagScopeAll, Duplicates: boxo.DuplicateBlocksExcluded})
	if err != nil || bytes.Count(body, []byte("the bottom")) != 1 || len(body) < 10_000*80 {
		t.Errorf("%d bytes, %v", len(body), err)
	}
	walk := newCAR(t.Context(), s.backend, io.NopCloser(bytes.NewReader(nil)), root.Cid(), true)
	for walk.next() == nil {
		if len(walk.pending) > 1 {
			t.Fatalf("%d levels are remembered", len(walk.pending))
		}
	}
}

func TestCARBeyondTheBudget(t *testing.T) {
	s := newStore(t, 0)
	s.cids = semaphore.NewWeighted(100)
	if _, _, err := s.car(s.backend, "/ipfs/"+s.chain(200).Cid().String(),
		boxo.CarParams{Scope: boxo.DagScopeAll}); err == nil {
		t.Error("a CAR of more blocks than may be remembered is complete")
	}
	if !s.cids.TryAcquire(100) {
		t.Error("a part of the budget is lost")
	}
}

func TestArchiveOfDeepDirectories(t *testing.T) {
	s := newStore(t, 16)
	h := withLimits(bounds{}).Concurrency(
		boxo.NewHandler(boxo.Config{DeserializedResponses: true,
			MetricsRegistry: prometheus.NewRegistry()}, s.backend))
	server := httptest.NewServer(h)
	defer server.Close()
	for _, c := range []struct {
		depth int
		whole bool
	}{{1, true}, {17, true}, {18, false}, {1000, false}} {
		_, body, err := ask(t, server.URL+"/ipfs/"+s.chain(c.depth).Cid().String()+"?format=tar")
		if whole := err == nil && strings.Contains(body, "the bottom"); whole != c.whole ||
			(!whole && err == nil) {
			t.Errorf("%d directories: %d bytes, %v", c.depth, len(body), err)
		}
	}
}
