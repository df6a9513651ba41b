package cdn

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

const (
	v0 = "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPBdG"
	v1 = "bafybeie5nqv6kd3qnfjupgvz34woh3oksc3iau6abmyajn7qvtf6dz5tp4"
)

// Entries as earlier releases store them, and their calls, which have gained only tags.
const (
	ruleFields = `"rule":"/ipfs/` + v0 + `","status":451,"reason":"court order","by":"token 1",` +
		`"at":"2026-03-01T10:00:00Z"}`
	storedRule = `{"version":1,` + ruleFields
	ruleCall   = `{"paths":["/ipfs/` + v0 + `","/ipfs/` + v1 + `"],"rules":[{` + ruleFields +
		`],"tags":["e2f3e4ec57d67f24","underlay-more"]}`
	storedShop = `{"version":1,"paths":["/ipns/shop.test","/ipns/k51"],"hosts":["shop.test"]}`
	storedBlog = `{"version":1,"paths":["/ipns/k51","/ipns/blog"],"hosts":null}`
	blogCall   = `{"paths":["/ipns/blog","/ipns/k51"],"rules":[],` +
		`"tags":["cdaf2fc94a2b571d","ec510a64caa3a753"]}`
	bothCall = `{"paths":["/ipns/blog","/ipns/k51","/ipns/shop.test"],"hosts":["shop.test"],` +
		`"rules":[],"tags":["7e89be595d3c0ed5","cdaf2fc94a2b571d","ec510a64caa3a753"]}`
)

// rig is a replicated state and a hook that needs a token.
type rig struct {
	t     *testing.T
	ctx   context.Context
	state records.State
	hook  Hook

	mu      sync.Mutex
	accepts func(body string) bool // nil: all calls
	calls   []string               // the bodies of the accepted calls
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, ctx: authz.AsOperator(t.Context()), state: lone.Open(t, t.TempDir())}
	server := httptest.NewServer(http.HandlerFunc(r.serveHook))
	t.Cleanup(server.Close)
	r.hook = Hook{URL: weburl.URL(server.URL), TokenFile: filepath.Join(t.TempDir(), "token")}
	testkit.Must(t, os.WriteFile(r.hook.TokenFile, []byte("secret\n"), 0o600))
	return r
}

func (r *rig) serveHook(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil || req.Method != http.MethodPost ||
		req.Header.Get("Content-Type") != "application/json" ||
		req.Header.Get("Authorization") != "Bearer secret" {
		r.t.Errorf("the hook got %s with %v, %v", req.Method, req.Header, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.accepts != nil && !r.accepts(string(body)) {
		http.Error(w, "not now", http.StatusBadGateway)
		return
	}
	r.calls = append(r.calls, string(body))
}

func (r *rig) accept(only func(body string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.accepts = only
}

// received returns the accepted calls since its last call.
func (r *rig) received() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	calls := r.calls
	r.calls = nil
	return calls
}

func (r *rig) expect(want ...string) {
	r.t.Helper()
	if got := r.received(); !slices.Equal(got, want) {
		r.t.Errorf("the hook got\n%q, want\n%q", got, want)
	}
}

// leader returns the task of a new leader.
func (r *rig) leader() leadertask.Task {
	o := Options{State: r.state, Hook: r.hook, Logger: slog.New(slog.DiscardHandler)}
	return New(o).LeaderTasks()[0]
}

func (r *rig) store(key, data string) {
	if err := records.Commit(r.ctx, r.state, pinset.SetValueOp(key, []byte(data))); err != nil {
		r.t.Error(err)
	}
}

// drain runs a leader task until it has no work left, and checks how many entries stay.
func (r *rig) drain(d leadertask.Task, want int) {
	r.t.Helper()
	testkit.Eventually(r.t, time.Minute, "the task has no work left", func() bool {
		more, err := d.Do(r.ctx)
		return err == nil && !more
	})
	left := 0
	for _, prefix := range []string{"deny/purge/", "purge/"} {
		values, err := r.state.Values(r.ctx, prefix)
		testkit.Must(r.t, err)
		left += len(values)
	}
	if left != want {
		r.t.Errorf("%d entries are left, want %d", left, want)
	}
}

// A leader of an earlier release finds and reads the entries.
func TestStoredEntries(t *testing.T) {
	rule := api.DenyRule{Rule: "/ipfs/" + v0, Status: 451, Reason: "court order", By: "token 1",
		At: time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)}
	ops := []pinset.Op{QueueRule("a", rule),
		QueueName("b", []string{"/ipns/shop.test", "/ipns/k51"}, []string{"shop.test"}),
		QueueName("c", []string{"/ipns/k51", "/ipns/blog"}, nil)}
	var got []string
	for _, op := range ops {
		got = append(got, op.Value.Key, string(op.Value.Data))
	}
	want := []string{"deny/purge/a", storedRule, "purge/b", storedShop, "purge/c", storedBlog}
	if !slices.Equal(got, want) {
		t.Errorf("stored\n%q, want\n%q", got, want)
	}
}

// Names are purged at once, and rules after their delay. An unreadable entry stops neither.
func TestPurge(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.store("deny/purge/a", storedRule)
	r.store("purge/a", `{"version":99}`)
	r.store("purge/b", storedShop)
	r.store("purge/c", storedBlog)
	d := r.leader()
	began := time.Now()
	if more, err := d.Do(r.ctx); err != nil || !more {
		t.Errorf("the first run returned %v, %v, want more work", more, err)
	}
	r.expect(bothCall)
	r.drain(d, 1)
	r.expect(ruleCall)
	if waited := time.Since(began); waited < time.Second {
		t.Errorf("the rule was purged after %s, when other peers may still serve it", waited)
	}
}

// A refused entry stays for the next leader, and does not hold up the other kind.
func TestRefusedPurge(t *testing.T) {
	t.Parallel()
	for refused, other := range map[string]string{ruleCall: blogCall, blogCall: ruleCall} {
		r := newRig(t)
		var ruleSeen atomic.Bool
		r.accept(func(body string) bool {
			ruleSeen.CompareAndSwap(false, body == ruleCall)
			return false
		})
		r.store("deny/purge/a", storedRule)
		r.store("purge/c", storedBlog)
		d := r.leader()
		testkit.Eventually(t, time.Minute, "both kinds were refused", func() bool {
			_, err := d.Do(r.ctx)
			return err != nil && strings.Contains(err.Error(), "502 Bad Gateway") && ruleSeen.Load()
		})
		r.accept(func(body string) bool { return body != refused })
		if _, err := d.Do(r.ctx); err == nil {
			t.Error("a refused purge is a success")
		}
		r.expect(other)
		r.accept(nil)
		r.drain(r.leader(), 0)
		r.expect(refused)
	}
}

// An entry that is replaced while the hook works on it is sent again.
func TestReplacedDuringTheCall(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.store("deny/purge/a", storedRule)
	replace := sync.OnceFunc(func() { r.store("deny/purge/a", storedRule) })
	r.accept(func(string) bool {
		replace()
		return true
	})
	d := r.leader()
	calls := 0
	testkit.Eventually(t, time.Minute, "the hook was called twice", func() bool {
		_, err := d.Do(r.ctx)
		calls += len(r.received())
		return err == nil && calls == 2
	})
	r.drain(d, 0)
}

func TestLongQueueIsSentInBatches(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var ops []pinset.Op
	for i := range batchSize + 1 {
		ops = append(ops, QueueName(fmt.Sprint(i), []string{fmt.Sprint("/ipns/", i)}, nil))
	}
	testkit.Must(t, records.Commit(r.ctx, r.state, ops...))
	r.drain(r.leader(), 0)
	var sizes []int
	for _, call := range r.received() {
		sizes = append(sizes, strings.Count(call, "/ipns/"))
	}
	if !slices.Equal(sizes, []int{batchSize, 1}) {
		t.Errorf("the calls have %v paths", sizes)
	}
}

// Without a CDN no entry stays.
func TestNoHook(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.hook = Hook{}
	r.store("deny/purge/a", storedRule)
	r.store("purge/b", storedShop)
	r.drain(r.leader(), 0)
}

// A redirect and an unreadable token are failures.
func TestHookFails(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, "/", http.StatusFound)
		}
	}))
	t.Cleanup(server.Close)
	for name, hook := range map[string]Hook{
		"a redirect": {URL: weburl.URL(server.URL + "/moved")},
		"no token":   {URL: weburl.URL(server.URL), TokenFile: filepath.Join(t.TempDir(), "none")},
	} {
		if err := hook.call(t.Context(), newMessage()); err == nil {
			t.Errorf("%s is a success", name)
		}
	}
}

func TestPaths(t *testing.T) {
	const (
		raw = "bafkreie5nqv6kd3qnfjupgvz34woh3oksc3iau6abmyajn7qvtf6dz5tp4"
		key = "k51qzi5uqu5dgutdk6i1ynyzgkqngpha5xpgia3a5qqp4jsh0u4csozksxel2r"
	)
	for rule, want := range map[string][]string{
		"/ipfs/" + v0:          {"/ipfs/" + v0, "/ipfs/" + v1},
		"/ipfs/" + v1 + "/a b": {"/ipfs/" + v1 + "/a b", "/ipfs/" + v0 + "/a b"},
		"/ipfs/" + raw:         {"/ipfs/" + raw},
		"/ipns/example.org/a":  {"/ipns/example.org/a"},
		"//1f40fc92":           nil,
	} {
		if got := pathsOf(rule); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", rule, got, want)
		}
	}
	if got := pathsOf("/ipns/" + key); len(got) != 2 || got[0] != "/ipns/"+key {
		t.Errorf("key: %v", got)
	}
}

// A slow call does not delay the next purge by a multiple of its time.
func TestPurgeAfterASlowCall(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var slow sync.Once
	r.accept(func(string) bool {
		slow.Do(func() { time.Sleep(2 * time.Second) })
		return true
	})
	ctx, cancel := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	serving.Go(func() {
		_ = leadertask.Serve(ctx, r.state.(leadertask.State), slog.New(slog.DiscardHandler), r.leader())
	})
	defer serving.Wait()
	defer cancel()
	for _, id := range []string{"a", "b"} {
		r.store("purge/"+id, storedBlog)
		testkit.Eventually(t, 15*time.Second, "the hook has the purge "+id,
			func() bool { return len(r.received()) > 0 })
	}
}

// The IDs of changed names put the latest change first.
func TestOldestEntryGoesFirst(t *testing.T) {
	r := newRig(t)
	r.store(namePrefix+"2", `{"version":1}`)
	r.store(namePrefix+"1", `{"version":1}`)
	all, unreadable, err := readQueue(t.Context(), r.state)
	if len(all) != 2 || all[0].id != "2" {
		t.Errorf("the queue is %v, %v, %v; want the entry 2 first", all, unreadable, err)
	}
}

func TestTrialKeepsItsPurges(t *testing.T) {
	r := newRig(t)
	testkit.Must(t, records.Commit(r.ctx, r.state, trial.BeginOp(time.Now())))
	r.store("purge/1", storedBlog)
	testkit.Must(t, r.state.Barrier(r.ctx))
	leader := r.leader()
	if more, err := leader.Do(r.ctx); !more || err != nil {
		t.Errorf("got work left: %t, %v", more, err)
	}
	r.expect()
	mark, err := trial.Read(r.ctx, r.state)
	testkit.Must(t, err)
	testkit.Must(t, records.Commit(r.ctx, r.state, trial.EndOp(mark)))
	r.drain(leader, 0)
	r.expect(blogCall)
}
