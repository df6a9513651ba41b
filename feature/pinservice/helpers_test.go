package pinservice

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

const timeout = 20 * time.Second

// rig is a service with the real replicated state of one peer. The test sets the status of pins.
type rig struct {
	*Service
	*consensus.Consensus
	t       testing.TB
	cluster *fakeCluster
	handler http.Handler
}

func newRig(t testing.TB) *rig {
	t.Helper()
	h, c := lone.OpenHost(t, t.TempDir())
	return newRigOn(t, h.ID(), c)
}

func newRigOn(t testing.TB, id peer.ID, c *consensus.Consensus) *rig {
	t.Helper()
	select {
	case <-c.Ready(t.Context()):
	case <-time.After(timeout):
		t.Fatal("the peer never got ready")
	}
	cluster := &fakeCluster{pins: c.Local(), states: make(map[clusterapi.Cid]pinstatus.Holder),
		id: id}
	s := newService(c, cluster, cluster, Options{Logger: slog.New(slog.DiscardHandler),
		Owner: func(id string) authz.Owner { return authz.Owner{Name: id} }})
	return &rig{Service: s, Consensus: c, t: t, cluster: cluster, handler: s.Handler()}
}

// fakeCluster is a cluster of one peer. It holds every pin unless the test sets another status.
type fakeCluster struct {
	pins consensus.PinReader
	id   peer.ID

	follows atomic.Bool

	mu     sync.Mutex
	states map[clusterapi.Cid]pinstatus.Holder
	asked  int // CIDs
}

func (f *fakeCluster) Claim(_ context.Context, _ pins.Write, e pinset.Entry, made pinset.Claim,
	pin clusterapi.Pin) (pinset.Entry, error) {
	pin.ReplicationFactorMin, pin.ReplicationFactorMax = -1, -1
	pin.Timestamp = time.Now()
	return e.With(pinset.Claim{Owner: made.Owner, Pin: pin}), nil
}

func (f *fakeCluster) TrimHolders(_ context.Context, _ pins.Write, e pinset.Entry) pinset.Entry {
	return e
}

func (f *fakeCluster) Summaries(ctx context.Context,
	cids []clusterapi.Cid) ([]pinstatus.Summary, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	pins := make([]pinstatus.Summary, len(cids))
	for i, c := range cids {
		f.asked++
		if pinned, err := f.pins.Has(ctx, c); err != nil || !pinned {
			continue
		}
		at, ok := f.states[c]
		if !ok {
			at.Status = clusterapi.TrackerStatusPinned
		}
		pins[i] = pinstatus.Summary{Pinned: true, AckCopies: 1, Holders: []pinstatus.Holder{at}}
	}
	return pins, nil
}

// becomes sets the status of a CID.
func (f *fakeCluster) becomes(c clusterapi.Cid, at pinstatus.Holder) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.states[c] = at
}

// queries returns the number of queried CIDs.
func (f *fakeCluster) queries() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.asked
}

func (f *fakeCluster) Nodes(context.Context) (map[peer.ID][]clusterapi.Multiaddr, error) {
	addr, err := clusterapi.NewMultiaddr("/ip4/192.0.2.1/tcp/4001/p2p/" + f.id.String())
	return map[peer.ID][]clusterapi.Multiaddr{f.id: {addr}}, err
}

// Leads lets a test decide whether the peer leads.
func (r *rig) Leads() bool { return !r.cluster.follows.Load() }

// cidOf returns the CID number n.
func cidOf(t testing.TB, n int) clusterapi.Cid {
	t.Helper()
	root, _, _ := testkit.Tree(t, fmt.Sprintf("content %d", n))
	return clusterapi.NewCid(root.Cid())
}

// response is a response of the API.
type response struct {
	code   int
	header http.Header
	body   string
}

// ask sends a request to the API.
func (r *rig) ask(method, path, body string, header ...string) response {
	r.t.Helper()
	req := httptest.NewRequestWithContext(authz.AsOperator(r.t.Context()), method, path,
		strings.NewReader(body))
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, req)
	return response{w.Code, w.Header(), w.Body.String()}
}

// want decodes a successful response.
func want[T any](t testing.TB, a response, code int) (v T) {
	t.Helper()
	if a.code != code {
		t.Fatalf("got status %d, want %d: %s", a.code, code, a.body)
	}
	if err := json.Unmarshal([]byte(a.body), &v); err != nil {
		t.Fatalf("decode %s: %v", a.body, err)
	}
	return v
}

// post creates a request.
func (r *rig) post(c clusterapi.Cid, name string) PinStatus {
	r.t.Helper()
	return want[PinStatus](r.t, r.ask("POST", "/pins", fmt.Sprintf(`{"cid":%q,"name":%q}`, c, name)),
		http.StatusAccepted)
}

// delete ends a request.
func (r *rig) delete(id string) {
	r.t.Helper()
	if a := r.ask("DELETE", "/pins/"+id, ""); a.code != http.StatusAccepted {
		r.t.Fatalf("delete %s: %d %s", id, a.code, a.body)
	}
}

// list lists requests.
func (r *rig) list(query string) PinResults {
	r.t.Helper()
	return want[PinResults](r.t, r.ask("GET", "/pins?"+strings.ReplaceAll(query, " ", "%20"), ""),
		http.StatusOK)
}

const every = "status=queued,pinning,pinned,failed&"

func ids(l PinResults) []string {
	var ids []string
	for _, s := range l.Results {
		ids = append(ids, s.RequestID)
	}
	return ids
}

// pinned returns the pin of a CID. It is undefined if there is none.
func (r *rig) pinned(c clusterapi.Cid) clusterapi.Pin {
	r.t.Helper()
	pins, err := r.Pins(authz.AsOperator(r.t.Context()))
	if err != nil {
		r.t.Fatal(err)
	}
	pin, err := pins.Get(authz.AsOperator(r.t.Context()), c)
	if err != nil {
		return clusterapi.Pin{}
	}
	return pin
}

// commit changes the pinset like other APIs.
func (r *rig) commit(ops ...pinset.Op) {
	r.t.Helper()
	if done, err := r.Commit(authz.AsOperator(r.t.Context()), consensus.CommitOptions{},
		ops...); err != nil || done.Errs[0] != nil {
		r.t.Fatalf("commit: %v, %v", done.Errs, err)
	}
}

// stored returns all values of the service.
func (r *rig) stored() map[string]string {
	r.t.Helper()
	values, err := r.ValuesBetween(r.t.Context(), space.PSA+"/", space.PSA+"0", 1<<20)
	if err != nil {
		r.t.Fatal(err)
	}
	stored := make(map[string]string)
	for _, v := range values {
		stored[v.Key] = string(v.Data)
	}
	return stored
}

// checkEmpty checks that the service has no values.
func (r *rig) checkEmpty() {
	r.t.Helper()
	if left := r.stored(); len(left) > 0 {
		r.t.Errorf("values are left: %q", slices.Sorted(maps.Keys(left)))
	}
}
