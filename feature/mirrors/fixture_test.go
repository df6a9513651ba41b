package mirrors

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/mirrors/pages"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

const (
	day      = 24 * time.Hour
	leafSize = 2 << 10
)

// fixture is a real peer whose refreshes and clock the test drives. The sources' blocks are in its
// store without a pin, unless a test says otherwise.
type fixture struct {
	*testing.T
	m      *Mirrors
	ctx    context.Context
	origin ipld.DAGService
	seed   uint64
	later  atomic.Int64 // added to the clock
	denied sync.Map     // has CIDs and paths
	quota  authz.Owner

	url     string // of the list
	handler atomic.Pointer[http.HandlerFunc]
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	p := peertest.Start(t, nil)
	f := &fixture{T: t, ctx: authz.AsOperator(t.Context()), origin: p.Node().DAG}
	denies := func(key any) bool { _, is := f.denied.Load(key); return is }
	var err error
	f.m, err = Open(p, Options{Logger: slog.New(slog.DiscardHandler),
		Accounts: f,
		Overview: func(context.Context) (api.Overview, error) {
			return api.Overview{Room: &api.Room{Free: 1e9}}, nil
		},
		DeniesPath:  func(path string) bool { return denies(path) },
		DeniesBlock: func(c cid.Cid) bool { return denies(c) }})
	testkit.Must(t, err)
	f.m.now = func() time.Time { return time.Now().Add(time.Duration(f.later.Load())) }
	testkit.Must(t, p.Pinset().Resources.Register(f.m))
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		(*f.handler.Load())(w, r)
	}))
	t.Cleanup(web.Close)
	f.url = web.URL + "/pins"
	return f
}

// HasQuota implements Accounts.
func (f *fixture) HasQuota(context.Context, string) (bool, error) { return f.quota.Limited(), nil }

// Owner implements Accounts.
func (f *fixture) Owner(string) authz.Owner { return f.quota }

func (f *fixture) pass(d time.Duration) { f.later.Add(int64(d)) }

func (f *fixture) serve(h http.HandlerFunc) { f.handler.Store(&h) }

func (f *fixture) serveText(text string) {
	f.serve(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) })
}

// lines returns a list without sizes.
func lines(roots ...ipld.Node) string {
	var text strings.Builder
	for _, root := range roots {
		fmt.Fprintln(&text, root.Cid())
	}
	return text.String()
}

func (f *fixture) leaves(n int) (all []ipld.Node) {
	for range n {
		f.seed++
		all = append(all, merkledag.NewRawNode(testkit.Noise(f.seed, leafSize)))
	}
	testkit.Must(f, f.origin.AddMany(f.ctx, all))
	return all
}

func honest(size uint64) uint64 { return size }

// folder adds a folder whose links have the sizes that claim returns.
func (f *fixture) folder(claim func(uint64) uint64, children ...ipld.Node) ipld.Node {
	folder := unixfs.EmptyDirNode()
	for i, child := range children {
		link := &ipld.Link{Cid: child.Cid(), Size: claim(claimedSize(child))}
		testkit.Must(f, folder.AddRawLink(fmt.Sprint(i), link))
	}
	testkit.Must(f, f.origin.Add(f.ctx, folder))
	return folder
}

// tree adds folders with so many entries on each level.
func (f *fixture) tree(claim func(uint64) uint64, widths ...int) ipld.Node {
	if len(widths) == 1 {
		return f.folder(claim, f.leaves(widths[0])...)
	}
	var children []ipld.Node
	for range widths[0] {
		children = append(children, f.tree(claim, widths[1:]...))
	}
	return f.folder(claim, children...)
}

func (f *fixture) publishedList(roots ...ipld.Node) cid.Cid {
	var entries pages.Set
	defer entries.Close()
	for _, root := range roots {
		testkit.Must(f, entries.Add(pages.Entry{Cid: root.Cid(), Size: claimedSize(root)}))
	}
	list, err := pages.Build(f.ctx, f.origin, &entries)
	testkit.Must(f, err)
	return list
}

// start creates the mirror m, and refreshes it.
func (f *fixture) start(q api.MirrorRequest) api.Mirror {
	f.Helper()
	q.Name = "m"
	_, err := f.m.Start(f.ctx, q, true)
	testkit.Must(f, err)
	return f.refresh()
}

func (f *fixture) change(q api.MirrorRequest) api.Mirror {
	f.Helper()
	_, err := f.m.Change(f.ctx, "m", q, true)
	testkit.Must(f, err)
	return f.refresh()
}

func (f *fixture) remove() {
	f.Helper()
	_, err := f.m.Remove(f.ctx, "m")
	testkit.Must(f, err)
}

func (f *fixture) record() *mirror {
	f.Helper()
	r, err := f.m.table.Get(f.ctx, "m")
	testkit.Must(f, err)
	return &r.Value
}

// refresh refreshes the mirror, and checks its limit and its totals against the pinned blocks.
func (f *fixture) refresh() api.Mirror {
	f.Helper()
	r := f.record()
	for again := true; again; again = r.Refreshing {
		testkit.Must(f, f.m.refresh(f.ctx, r))
	}
	got, pinned := r.describe(), f.pinned()
	if counted := got.Held.Bytes + got.Dropped.Bytes; pinned.bytes() > counted || counted > got.Max {
		f.Fatalf("%d bytes are pinned for %+v", pinned.bytes(), got)
	}
	return got
}

// blockSet has the sizes of blocks.
type blockSet map[cid.Cid]int

func (s blockSet) bytes() (sum uint64) {
	for _, size := range s {
		sum += uint64(size)
	}
	return sum
}

func (s blockSet) count(nodes ...ipld.Node) (n int) {
	for _, node := range nodes {
		if _, has := s[node.Cid()]; has {
			n++
		}
	}
	return n
}

func (f *fixture) pins() (all []clusterapi.Pin) {
	f.Helper()
	_, err := f.m.peer.Pinset().ScanPins(f.ctx, pinset.Query{}, func(pin clusterapi.Pin) error {
		all = append(all, pin)
		return nil
	})
	testkit.Must(f, err)
	return all
}

// pinned returns the blocks of the pins that a mirror has made, which must be stored.
func (f *fixture) pinned() blockSet {
	f.Helper()
	all := make(blockSet)
	for _, pin := range f.pins() {
		if pin.Metadata[metaBytes] != "" {
			f.addBlocks(all, pin.Cid.Cid, pin.MaxDepth != 0)
		}
	}
	return all
}

func (f *fixture) addBlocks(to blockSet, c cid.Cid, recursive bool) {
	node, err := dags.LocalDAG(f.m.peer.Node().Blockstore).Get(f.ctx, c)
	testkit.Must(f, err)
	to[c] = len(node.RawData())
	for _, link := range node.Links() {
		if recursive {
			f.addBlocks(to, link.Cid, true)
		}
	}
}

// expectWhole checks that a set has all blocks of some roots.
func (f *fixture) expectWhole(in blockSet, roots ...ipld.Node) {
	f.Helper()
	want := make(blockSet)
	for _, root := range roots {
		f.addBlocks(want, root.Cid(), true)
	}
	for c := range want {
		if _, has := in[c]; !has {
			f.Fatalf("%s is not among the %d pinned blocks; the roots have %d", c, len(in), len(want))
		}
	}
}

func (f *fixture) expectState(got api.Mirror, want string) {
	f.Helper()
	if got.State != want {
		f.Fatalf("the mirror is not %s: %+v", want, got)
	}
}

// expectProblem checks a mirror's problem, and its alert.
func (f *fixture) expectProblem(got api.Mirror, want string) {
	f.Helper()
	f.expectState(got, api.MirrorFailing)
	if !strings.Contains(got.Problem, want) || len(f.alerts()) != 1 {
		f.Fatalf("the problem is %q, want %q; the alerts are %v", got.Problem, want, f.alerts())
	}
}

func (f *fixture) alerts() []api.Alert {
	o := api.Overview{Peers: make([]api.PeerOverview, 1)}
	f.m.report(f.ctx, &o.Peers[0].Vitals)
	return alerts(&o)
}
