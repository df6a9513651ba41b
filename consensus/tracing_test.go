package consensus

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// recorder collects the logs and traces of a test's peers.
type recorder struct {
	spans  *tracetest.SpanRecorder
	tracer trace.Tracer

	mu    sync.Mutex
	lines []string
}

func newRecorder() *recorder {
	r := &recorder{spans: tracetest.NewSpanRecorder()}
	r.tracer = sdk.NewTracerProvider(sdk.WithSpanProcessor(r.spans)).Tracer(request.Scope)
	return r
}

// Write implements io.Writer for a logger, which writes a line at a time.
func (r *recorder) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, string(line))
	return len(line), nil
}

// watch sends a peer's log to the recorder. Requests of the peer itself are traced with request.
func (r *recorder) watch(o *Options) {
	o.Logger = slog.New(slog.NewTextHandler(r, &slog.HandlerOptions{Level: slog.LevelDebug})).With(
		"peer", o.Host.ID())
	o.Tracer, o.Heartbeat = r.tracer, steadyHeartbeat
}

// containing returns the log lines that contain all of these texts.
func (r *recorder) containing(texts ...string) (found []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
lines:
	for _, line := range r.lines {
		for _, text := range texts {
			if !strings.Contains(line, text) {
				continue lines
			}
		}
		found = append(found, line)
	}
	return found
}

// request returns the context of a traced request.
func (r *recorder) request(t testing.TB, id string) (context.Context, trace.Span) {
	return r.tracer.Start(request.WithID(limit(t), id), "request")
}

// named returns the only ended span with a name in a trace.
func (r *recorder) named(t testing.TB, name string, of trace.Span) sdk.ReadOnlySpan {
	t.Helper()
	var found []sdk.ReadOnlySpan
	for _, s := range r.spans.Ended() {
		if s.Name() == name && s.SpanContext().TraceID() == of.SpanContext().TraceID() {
			found = append(found, s)
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d spans are called %s", len(found), name)
	}
	return found[0]
}

func encodeCall(t testing.TB, ops ...pinset.Op) []byte {
	t.Helper()
	body, err := pinset.EncodeCall(false, ops...)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

// Two requests share an entry and one call of the leader, which gets both IDs. Their traces stay
// separate, and the log has none of them.
func TestLeaderReceivesRequests(t *testing.T) {
	w := newRecorder()
	tc := startCluster(t, 3, w.watch)
	leader, followers := tc.leader()
	follower := followers[0]
	one, first := w.request(t, "one")
	two, second := w.request(t, "two")
	calls := []*call{
		newCall(one, 1, encodeCall(t, pinset.PinOp(pintest.Plain(1)))),
		// for no request
		newCall(authz.AsOperator(t.Context()), 1, encodeCall(t, pinset.PinOp(pintest.Plain(2)))),
		newCall(two, 1, encodeCall(t, pinset.PinOp(pintest.Plain(3)))),
	}
	follower.proposer.send(calls, len(calls))
	var index uint64
	for _, c := range calls {
		r := <-c.done
		if r.err != nil || len(r.commit.Errs) != 1 || r.commit.Errs[0] != nil {
			t.Fatalf("%+v", r)
		}
		index = r.commit.Index
	}
	if told := w.containing("peer="+leader.id.String(), "level=DEBUG", `request="one two"`,
		"proposer="+follower.id.String(), fmt.Sprint("index=", index)); len(told) != 1 {
		t.Errorf("the leader says %q", told)
	}
	for id, root := range map[string]trace.Span{"one": first, "two": second} {
		propose := w.named(t, "propose", root)
		replicate := w.named(t, "replicate", root)
		if propose.Parent().SpanID() != root.SpanContext().SpanID() ||
			replicate.Parent().SpanID() != propose.SpanContext().SpanID() || !replicate.Parent().IsRemote() {
			t.Errorf("the spans of %s are not connected: %v, %v", id, propose, replicate)
		}
		attributes := fmt.Sprint(replicate.Attributes())
		if !strings.Contains(attributes, id) || !strings.Contains(attributes, fmt.Sprint(index)) {
			t.Errorf("the leader's span of %s says %s", id, attributes)
		}
	}
	var entry raft.Log
	testkit.Must(t, leader.stores.log.GetLog(index, &entry))
	plain := pinset.EncodeEntry(follower.proposer.client, 1, calls[0].body, calls[1].body,
		calls[2].body)
	if len(entry.Data) != len(plain) || bytes.Contains(entry.Data, []byte("one")) {
		t.Errorf("the entry has %d bytes, %d without requests", len(entry.Data), len(plain))
	}
}

// A commit on the leader has the same trace except for the call.
func TestRequestOnTheLeader(t *testing.T) {
	w := newRecorder()
	tc := startCluster(t, 1, w.watch)
	ctx, root := w.request(t, "here")
	if _, err := tc.peers[0].Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(1))); err != nil {
		t.Fatal(err)
	}
	above := root.SpanContext()
	for _, name := range []string{"commit", "propose", "replicate"} {
		s := w.named(t, name, root)
		if s.Parent().SpanID() != above.SpanID() {
			t.Errorf("%s is not below %v", name, above)
		}
		above = s.SpanContext()
	}
	if s := w.named(t, "wait until applied",
		root); s.Parent().SpanID() != root.SpanContext().SpanID() {
		t.Error("the wait does not belong to the request")
	}
	if told := w.containing("level=DEBUG", "request=here"); len(told) != 1 {
		t.Errorf("it says %q", told)
	}
}

// The leader logs late and lost entries as warnings.
func TestLateAndLostEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRecorder()
		var slow atomic.Bool
		tc := openPeersOn(t, simulatedHosts(t, 3), func(o *Options) {
			w.watch(o)
			o.Observe.Log = func(float64) {
				if slow.Load() {
					<-time.After(slowEntry + 100*time.Millisecond)
				}
			}
		})
		testkit.Must(t, tc.peers[0].Bootstrap(tc.ids()))
		tc.awaitReady()
		leader, followers := tc.leader()
		slow.Store(true)
		ctx, _ := w.request(t, "late")
		if _, err := followers[0].Commit(ctx, CommitOptions{OnLeader: true},
			pinset.PinOp(pintest.Plain(1))); err != nil {
			t.Fatal(err)
		}
		slow.Store(false)
		eventually(t, func() bool {
			return len(w.containing("level=WARN", "entry applied late", "request=late")) > 0
		})
		leader, followers = tc.leader()
		for _, f := range followers {
			f.kill()
		}
		ctx, cancel := context.WithCancel(request.WithID(limit(t), "lost"))
		failed := make(chan error, 1)
		go func() {
			_, err := leader.Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(2)))
			failed <- err
		}()
		eventually(t, func() bool {
			return len(w.containing("level=WARN", "lost an entry", "request=lost",
				"peer="+leader.id.String())) == 1
		})
		cancel()
		if err := <-failed; err == nil {
			t.Error("an entry was committed by one of three")
		}
	})
}

// The leader checks a forwarded entry, which need not come with requests.
func TestForwardedEntryWithoutRequests(t *testing.T) {
	w := newRecorder()
	tc := startCluster(t, 3, w.watch)
	leader, followers := tc.leader()
	propose := func(entry []byte) (proposal, error) {
		return followers[0].methods.propose.Call(limit(t), leader.id, forwardedEntry{Entry: entry})
	}
	out, err := propose(pinset.EncodeEntry(pinset.ClientID{1}, 1,
		encodeCall(t, pinset.PinOp(pintest.Plain(1)))))
	if err != nil {
		t.Fatal(err)
	}
	if told := w.containing("entry applied", fmt.Sprint("index=", out.index)); len(told) != 1 ||
		strings.Contains(told[0], "request=") {
		t.Errorf("the leader says %q", told)
	}
	if _, err := propose([]byte("nonsense")); httperr.CodeOf(err) != httperr.Invalid {
		t.Errorf("nonsense gets %+v", httperr.Pack(err))
	}
	if told := w.containing("level=WARN", "refused a forwarded entry",
		"proposer="+followers[0].id.String()); len(told) != 1 {
		t.Errorf("the leader says %q", told)
	}
	stats, err := followers[0].methods.position.Call(limit(t), leader.id, struct{}{})
	if err != nil || stats.LastIndex < out.index {
		t.Errorf("%+v, %v", stats, err)
	}
}

// Invalid request IDs are ignored and have no effect.
func TestInvalidRequestsAreIgnored(t *testing.T) {
	w := newRecorder()
	tc := startCluster(t, 3, w.watch)
	leader, followers := tc.leader()
	in := forwardedEntry{
		Entry: pinset.EncodeEntry(pinset.ClientID{1}, 1, encodeCall(t, pinset.PinOp(pintest.Plain(1)))),
		Requests: []string{"", " ", "a\nb", "ok 00-0-0-0", strings.Repeat("x", 1<<16), "more",
			"than", "calls"},
	}
	out, err := followers[0].methods.propose.Call(limit(t), leader.id, in)
	if err != nil {
		t.Fatalf("%+v, %v", out, err)
	}
	if told := w.containing(`request="ok more than calls"`, fmt.Sprint("index=", out.index)); len(
		told) != 1 {
		t.Errorf("the leader says %q", told)
	}
}

// Untraced requests cause no allocation until they are forwarded, and then one list for all.
func TestUntracedRequestsAllocateNothing(t *testing.T) {
	var of requests
	for i := range 64 {
		of = append(of, request.WithID(authz.AsOperator(t.Context()), fmt.Sprint("id", i)))
	}
	if n := testing.AllocsPerRun(100, func() { of.begin("propose").end(nil) }); n != 0 {
		t.Errorf("%v allocations where nothing is traced", n)
	}
	if n := testing.AllocsPerRun(100, func() { of.pack() }); n != 1 {
		t.Errorf("%v allocations to forward them", n)
	}
	none := make(requests, 64)
	for i := range none {
		none[i] = authz.AsOperator(t.Context())
	}
	if n := testing.AllocsPerRun(100, func() { none.pack() }); n != 0 {
		t.Errorf("%v allocations where there is no request", n)
	}
}
