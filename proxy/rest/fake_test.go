package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

const (
	cid1 = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
	cid2 = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
	pid1 = "12D3KooWGC6TvWhfapngX6wvJHMYvKpDMXPb3ZnCZ6dMoaMtimQ5"
)

func mustCid(s string) clusterapi.Cid {
	c, err := clusterapi.DecodeCid(s)
	if err != nil {
		panic(err)
	}
	return c
}

func mustPeer(s string) peer.ID {
	p, err := peer.Decode(s)
	if err != nil {
		panic(err)
	}
	return p
}

// fakeCluster is a cluster of one peer that pins at once. Unimplemented methods panic.
type fakeCluster struct {
	Cluster
	mu      sync.Mutex
	pins    map[string]clusterapi.Pin
	calls   []string // all changes
	fail    error    // the error of all methods
	failAt  int      // streams fail after that many items
	endless bool     // StatusAll only ends with its context
	stopped chan struct{}
	missing map[string]bool // CIDs with missing blocks
}

func newFake() *fakeCluster {
	return &fakeCluster{pins: map[string]clusterapi.Pin{}, stopped: make(chan struct{})}
}

func (f *fakeCluster) change(format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, fmt.Sprintf(format, args...))
}

func (f *fakeCluster) changes() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.calls)
}

func (f *fakeCluster) sorted() []clusterapi.Pin {
	f.mu.Lock()
	defer f.mu.Unlock()
	var pins []clusterapi.Pin
	for _, p := range f.pins {
		pins = append(pins, p)
	}
	slices.SortFunc(pins, func(a, b clusterapi.Pin) int {
		return strings.Compare(a.Cid.String(), b.Cid.String())
	})
	return pins
}

func (f *fakeCluster) ID(context.Context) clusterapi.ID {
	return clusterapi.ID{ID: mustPeer(pid1), Peername: "one", Version: "1.2.3"}
}
func (f *fakeCluster) Version() string { return "1.2.3" }
func (f *fakeCluster) Alerts() []clusterapi.Alert {
	return []clusterapi.Alert{{Metric: clusterapi.Metric{Name: "ping", Peer: mustPeer(pid1)},
		TriggeredAt: time.Unix(1, 0)}}
}

func (f *fakeCluster) BandwidthByProtocol() clusterapi.BandwidthByProtocol {
	return clusterapi.BandwidthByProtocol{"/x": {TotalIn: 7}}
}

func (f *fakeCluster) Peers(ctx context.Context, emit func(clusterapi.ID) error) error {
	return emit(f.ID(ctx))
}

func (f *fakeCluster) PeerAdd(ctx context.Context, pid peer.ID) (*clusterapi.ID, error) {
	f.change("peer add %s", pid)
	return &clusterapi.ID{ID: pid}, f.fail
}

func (f *fakeCluster) PeerRemove(_ context.Context, pid peer.ID, _ bool) error {
	f.change("peer remove %s", pid)
	return f.fail
}

// Place implements Cluster.
func (f *fakeCluster) Place(context.Context, clusterapi.PinOptions) ([]peer.ID, error) {
	return []peer.ID{mustPeer(pid1)}, nil
}

// BeginUpload implements Cluster.
func (f *fakeCluster) BeginUpload(ctx context.Context,
	_ pins.WriteOptions) (context.Context, pins.Write, ipld.DAGService) {
	return ctx, pins.Write{}, mdtest.Mock()
}

// Whole implements Cluster.
func (f *fakeCluster) Whole(_ context.Context, _ pins.Write, c clusterapi.Cid) (bool, error) {
	return !f.missing[c.String()], nil
}

// UnheldPins implements Cluster.
func (f *fakeCluster) UnheldPins(context.Context) ([]cid.Cid, error) { return nil, nil }

// Supply implements Cluster.
func (f *fakeCluster) Supply(context.Context, cid.Cid, *carfile.Orphans) (bool, error) {
	return false, nil
}

// StoredLinks implements Cluster.
func (f *fakeCluster) StoredLinks(context.Context, cid.Cid) ([]cid.Cid, error) { return nil, nil }

// PinUploaded implements Cluster.
func (f *fakeCluster) PinUploaded(ctx context.Context, _ pins.Write, c clusterapi.Cid,
	o clusterapi.PinOptions, _ []peer.ID) (func(context.Context) error, error) {
	_, err := f.Pin(ctx, c, o)
	return func(context.Context) error { return nil }, err
}

// PinChanged implements Cluster.
func (f *fakeCluster) PinChanged(ctx context.Context, w pins.Write, c, _ clusterapi.Cid,
	o clusterapi.PinOptions) (func(context.Context) error, error) {
	return f.PinUploaded(ctx, w, c, o, nil)
}

// ScanPins ignores the query.
func (f *fakeCluster) ScanPins(_ context.Context, _ pinset.Query,
	emit func(clusterapi.Pin) error) (string, error) {
	pins := f.sorted()
	if f.fail != nil {
		pins = pins[:min(f.failAt, len(pins))]
	}
	return "", cmp.Or(emitAll(pins, emit), f.fail)
}

func (f *fakeCluster) PinGet(_ context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p, ok := f.pins[c.String()]; ok {
		return p, nil
	}
	return clusterapi.Pin{}, fmt.Errorf("get pin: %w", state.ErrNotFound)
}

func (*fakeCluster) Now() time.Time { return time.Now() }

func (f *fakeCluster) Pin(_ context.Context, c clusterapi.Cid,
	o clusterapi.PinOptions) (clusterapi.Pin, error) {
	f.change("pin %s %s %q", c, o.Mode, o.Name)
	p := clusterapi.PinWithOpts(c, o)
	if f.fail != nil {
		return p, f.fail
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pins[c.String()] = p
	return p, nil
}

func (f *fakeCluster) Amend(ctx context.Context, c clusterapi.Cid, o clusterapi.PinOptions,
	_ pinmerge.Reset) (clusterapi.Pin, error) {
	return f.Pin(ctx, c, o)
}

func (f *fakeCluster) UnpinOwn(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	return f.Unpin(ctx, c)
}

func (f *fakeCluster) Unpin(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	f.change("unpin %s", c)
	p, err := f.PinGet(ctx, c)
	if err == nil {
		err = f.fail
	}
	if err != nil {
		return p, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.pins, c.String())
	return p, nil
}

// PinPath accepts only the path of a CID, and so does UnpinPath.
func (f *fakeCluster) PinPath(ctx context.Context, _ pins.Write, path string,
	o clusterapi.PinOptions) (clusterapi.Pin, error) {
	c, err := clusterapi.DecodeCid(strings.TrimPrefix(path, "/ipfs/"))
	if err != nil {
		return clusterapi.Pin{}, errors.New("cannot resolve " + path)
	}
	return f.Pin(ctx, c, o)
}

func (f *fakeCluster) UnpinPath(ctx context.Context, path string) (clusterapi.Pin, error) {
	c, err := clusterapi.DecodeCid(strings.TrimPrefix(path, "/ipfs/"))
	if err != nil {
		return clusterapi.Pin{}, errors.New("cannot resolve " + path)
	}
	return f.Unpin(ctx, c)
}

func (f *fakeCluster) StatusLocal(ctx context.Context, c clusterapi.Cid) clusterapi.PinInfo {
	info := clusterapi.PinInfo{Cid: c, Peer: mustPeer(pid1)}
	info.Status = clusterapi.TrackerStatusUnpinned
	if p, err := f.PinGet(ctx, c); err == nil {
		info.Status, info.Name = clusterapi.TrackerStatusPinned, p.Name
	}
	return info
}

func (f *fakeCluster) Status(ctx context.Context, c clusterapi.Cid) (pinstatus.Status, error) {
	return pinstatus.Status{GlobalPinInfo: f.StatusLocal(ctx, c).ToGlobal()}, f.fail
}

func (f *fakeCluster) StatusAllLocal(ctx context.Context, filter clusterapi.TrackerStatus,
	emit func(clusterapi.PinInfo) error) error {
	for _, p := range f.sorted() {
		if info := f.StatusLocal(ctx, p.Cid); info.Status.Match(filter) {
			if err := emit(info); err != nil {
				return err
			}
		}
	}
	return f.fail
}

func (f *fakeCluster) StatusAmong(ctx context.Context, _ holdings.Candidates,
	filter clusterapi.TrackerStatus, emit func(pinstatus.Status) error) error {
	global := func(p clusterapi.PinInfo) error {
		return emit(pinstatus.Status{GlobalPinInfo: p.ToGlobal()})
	}
	if f.endless {
		defer close(f.stopped)
		for {
			if err := global(f.StatusLocal(ctx, mustCid(cid1))); err != nil {
				return err
			}
		}
	}
	return f.StatusAllLocal(ctx, filter, global)
}

func (f *fakeCluster) Recover(ctx context.Context,
	c clusterapi.Cid) (clusterapi.GlobalPinInfo, error) {
	f.change("recover %s", c)
	info, err := f.Status(ctx, c)
	return info.GlobalPinInfo, err
}

func (f *fakeCluster) RecoverLocal(ctx context.Context,
	c clusterapi.Cid) (clusterapi.PinInfo, error) {
	f.change("recover local %s", c)
	return f.StatusLocal(ctx, c), f.fail
}

func (f *fakeCluster) RecoverAll(ctx context.Context,
	emit func(clusterapi.GlobalPinInfo) error) error {
	f.change("recover all")
	return f.StatusAllLocal(ctx, clusterapi.TrackerStatusUndefined, asGlobal(emit))
}

func (f *fakeCluster) RecoverAllLocal(ctx context.Context,
	emit func(clusterapi.PinInfo) error) error {
	f.change("recover all local")
	return f.StatusAllLocal(ctx, clusterapi.TrackerStatusUndefined, emit)
}

func (f *fakeCluster) Rebalance(_ context.Context, dry bool, each func(api.Move) error) error {
	f.change("rebalance, dry %v", dry)
	return errors.Join(each(api.Move{Cid: cid1, From: pid1, To: pid1}), f.fail)
}

func (f *fakeCluster) RepoGC(ctx context.Context) (clusterapi.GlobalRepoGC, error) {
	one, err := f.RepoGCLocal(ctx)
	return clusterapi.GlobalRepoGC{PeerMap: map[string]clusterapi.RepoGC{"one": one, "two": {Peer: one.Peer}}}, err
}

func (f *fakeCluster) RepoGCLocal(context.Context) (clusterapi.RepoGC, error) {
	f.change("gc")
	return clusterapi.RepoGC{Peer: mustPeer(pid1),
		Keys: []clusterapi.IPFSRepoGC{{Key: mustCid(cid1)}}}, f.fail
}

func (f *fakeCluster) LatestMetrics(_ context.Context, name string) []clusterapi.Metric {
	return []clusterapi.Metric{{Name: name, Peer: mustPeer(pid1), Value: "5"}}
}
func (f *fakeCluster) MetricNames(context.Context) []string { return []string{"freespace", "ping"} }

func (*fakeCluster) Members(context.Context) ([]peer.ID, error) { return nil, nil }

// serve runs the API over the fake.
func serve(t *testing.T, f *fakeCluster, edit func(*Options)) *httptest.Server {
	t.Helper()
	o := Options{Cluster: f, Stopping: t.Context(), Logger: slog.New(slog.DiscardHandler),
		IsSpare: func(context.Context) (bool, error) { return false, nil },
		Ready:   func() error { return nil }, Caution: func(context.Context) string { return "" }}
	if edit != nil {
		edit(&o)
	}
	s := httptest.NewUnstartedServer(New(o))
	s.Config.BaseContext = func(net.Listener) context.Context { // as behind the guard
		return authz.AsOperator(context.Background())
	}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// response is a response whose body has been read, so its trailers are complete.
type response struct {
	*http.Response
	body string
}

// ask sends a request with pairs of headers. It follows no redirects.
func ask(t *testing.T, method, url, body string, header ...string) response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatalf("make request: %v", err)
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	res, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatalf("%s %s: %v", method, url, err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("read %s: %v", url, err)
	}
	return response{res, string(b)}
}
