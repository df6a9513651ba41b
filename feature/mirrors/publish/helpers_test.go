package publish

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/mirrors/pages"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// rig is a real lone peer, as one caller uses it. The test runs the leader task, with tick.
type rig struct {
	*updater
	t      *testing.T
	ctx    context.Context
	guard  *accounts.Guard
	called map[string]string // the test's words for CIDs
}

func newRig(t *testing.T) rig {
	t.Parallel()
	p, logger := peertest.Start(t, nil), slog.New(slog.DiscardHandler)
	guard, err := accounts.Open(p, accounts.Options{Logger: logger})
	testkit.Must(t, err)
	names, err := sites.Open(p, sites.Options{Account: accounts.OwnerNamed, Logger: logger})
	testkit.Must(t, err)
	testkit.Must(t, p.Pinset().Resources.Register(names))
	objects, err := s3.Open(p, s3.Options{Accounts: guard, Sites: names, Listens: true,
		Region: "us-east-1", Logger: logger})
	testkit.Must(t, err)
	rules := policy.Open(policy.Options{})
	l, err := Open(p, Options{names, objects.Buckets(), func() *policy.Policy { return rules }})
	testkit.Must(t, err)
	r := rig{newUpdater(l), t, authz.AsOperator(t.Context()), guard, make(map[string]string)}
	r.access("POST", "tokens", `{"name":"admin","scopes":["admin"]}`)
	return r
}

func (r rig) must(_ any, err error) {
	r.t.Helper()
	testkit.Must(r.t, err)
}

// access sends the operator's request to the API for accounts.
func (r rig) access(method, path, body string) {
	r.t.Helper()
	request := httptest.NewRequestWithContext(authz.AsOperator(r.ctx), method, "/access/"+path,
		strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	r.guard.Feature().Handler.ServeHTTP(response, request)
	if response.Code >= 300 {
		r.t.Fatalf("%s %s: %s", method, path, response.Body)
	}
}

// account returns the rig of a new account.
func (r rig) account(name string) rig {
	r.access("POST", "tokens", `{"name":"`+name+`","for":"`+name+`","scopes":["add","pin"]}`)
	return r.as(name)
}

func (r rig) as(account string) rig {
	owner, err := accounts.OwnerNamed(r.ctx, r.state, account)
	testkit.Must(r.t, err)
	r.ctx = authz.WithOwner(r.ctx, owner)
	return r
}

// content stores blocks that the test calls by a word, and returns their CID.
func (r rig) content(word string) string {
	root, _ := peertest.AddTree(r.t, r.peer, word)
	r.called[root.Cid().String()] = word
	return root.Cid().String()
}

func (r rig) pin(word string) { r.pinWith(r.content(word), clusterapi.PinOptions{Name: word}) }

func (r rig) pinWith(c string, o clusterapi.PinOptions) {
	r.t.Helper()
	r.must(r.peer.Pinset().Pin(r.ctx, clusterapi.NewCid(cid.MustParse(c)), o))
}

func (r rig) change(label string, q api.NameRequest) {
	r.t.Helper()
	r.must(r.o.Sites.Change(r.ctx, label, q))
}

func (r rig) name(label string) api.Name {
	n, err := r.nameAt(r.ctx, label)
	testkit.Must(r.t, err)
	return n
}

func (r rig) publish(label string) {
	r.t.Helper()
	r.must(r.Publish(r.ctx, label, api.ListRequest{}))
}

func (r rig) refuses(label string, q api.ListRequest, status int, text string) {
	r.t.Helper()
	_, err := r.Publish(r.ctx, label, q)
	if err == nil || fault.Status(err) != status || !strings.Contains(err.Error(), text) {
		r.t.Errorf("publish %s with %+v: %v; want %d with %q", label, q, err, status, text)
	}
}

// tick runs the leader task after all its pauses.
func (r rig) tick() (more bool) {
	later := r.now().Add(maxPause)
	r.now = func() time.Time { return later }
	more, err := r.updateAll(authz.AsOperator(r.ctx))
	testkit.Must(r.t, err)
	return more
}

// expect checks the words of the listed content, and returns the entries by these words.
func (r rig) expect(label string, want ...string) map[string]pages.Entry {
	r.t.Helper()
	dag, listed := r.peer.Node().DAG, make(map[string]pages.Entry)
	root, err := dag.Get(r.ctx, cid.MustParse(r.name(label).Current().Cid))
	testkit.Must(r.t, err)
	var got []string
	testkit.Must(r.t, pages.Read(r.ctx, dag, root, pages.MaxBytes, func(e pages.Entry) error {
		got, listed[r.called[e.Cid.String()]] = append(got, r.called[e.Cid.String()]), e
		return nil
	}))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		r.t.Errorf("%s lists %q, want %q", label, got, want)
	}
	return listed
}

func (r rig) expectFailing(want ...string) {
	r.t.Helper()
	var v api.Vitals
	r.report(r.t.Context(), &v)
	raised := alerts(&api.Overview{Peers: []api.PeerOverview{{Vitals: v}}})
	if !slices.Equal(v.FailingLists, want) || len(raised) != min(len(want), 1) {
		r.t.Errorf("failing lists: %q with the alerts %v, want %q", v.FailingLists, raised, want)
	}
}

// expectQuiet checks that the leader task commits nothing.
func (r rig) expectQuiet() {
	r.t.Helper()
	before, err := r.table.All(r.ctx)
	r.tick()
	r.tick()
	if after, _ := r.table.All(r.ctx); err != nil || !slices.Equal(before, after) {
		r.t.Errorf("the lists changed from %v to %v: %v", before, after, err)
	}
}
