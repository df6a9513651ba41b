package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

func pathOf(r *http.Request) (api, path string) { return "api", r.URL.Path }

// serveWatched sends one request through ws, as net/http would behind a proxy.
func serveWatched(ctx context.Context, ws *Writes, request string, h http.HandlerFunc) {
	defer func() { _ = recover() }()
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(ctx, method, path, nil)
	r.Header.Set("Via", "1.1 proxy")
	ws.Watch(pathOf, ExposeLateErrors(ws.logger, h)).ServeHTTP(httptest.NewRecorder(), r)
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func report(errs ...error) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) {
		for _, err := range errs {
			fault.Report(r.Context(), err)
		}
	}
}

// TestFailedWritesLeaveATrace in test/itest has the cases that a real cluster shows at little cost.
func TestOutcomesOfWrites(t *testing.T) {
	var disconnect context.CancelFunc
	unsent := httperr.Refusal(http.StatusGatewayTimeout, errors.New("no node sends it"))
	late := func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		w.Header().Set(fault.StreamError, "late")
	}
	for name, c := range map[string]struct {
		request string
		serve   http.HandlerFunc
		want    string
	}{
		"a read":                 {"GET /pins", respond(500, ""), "[]"},
		"a command that reads":   {"POST /api/v0/cat", respond(503, ""), "[]"},
		"a setting":              {"POST /api/v0/config", respond(503, ""), "[failed]"},
		"a plain 500":            {"PUT /a", respond(500, ""), "[failed]"},
		"an unsupported request": {"PUT /a", respond(501, ""), "[refused]"},
		"a quota in the body": {"PUT /a", respond(507, `{"message":"m","error_code":"over_quota"}`),
			"[refused]"},
		"a panic": {"POST /api/v0/add", func(http.ResponseWriter, *http.Request) { panic(1) },
			"[failed]"},
		"a trailer":      {"POST /add", late, "[failed]"},
		"kubo's trailer": {"POST /api/v0/add", late, "[refused]"},
		"unsent content": {"POST /api/v0/pin/add", report(fmt.Errorf("pin: %w", unsent)), "[refused]"},
		"a holder that gets no block": {"POST /add",
			report(fmt.Errorf("%w: %w", fault.Errorf(504, "too few copies"), unsent)), "[failed]"},
		"a failure among mistakes": {"POST /add",
			report(consensus.ErrInvalid, consensus.ErrNoLeader, consensus.ErrInvalid), "[failed]"},
		"gone after the error": {"POST /add", func(w http.ResponseWriter, r *http.Request) {
			report(consensus.ErrNoLeader)(w, r)
			disconnect()
		}, "[failed]"},
		"gone before the error": {"POST /add", func(w http.ResponseWriter, r *http.Request) {
			disconnect()
			report(consensus.ErrUnknownOutcome)(w, r)
		}, "[abandoned]"},
		"an unknown name": {"POST /add", report(httperr.OfInput(io.EOF)), "[refused]"},
		"a name that takes too long": {"POST /add", report(httperr.OfInput(context.DeadlineExceeded)),
			"[refused]"},
		"a name without a leader": {"POST /add", report(httperr.OfInput(consensus.ErrNoLeader)),
			"[failed]"},
		"a path on a broken disk": {"POST /add", report(httperr.OfInput(syscall.EIO)), "[failed]"},
		"cut while forwarded": {"POST /add", func(_ http.ResponseWriter, r *http.Request) {
			fault.Delegate(r.Context())
			panic(http.ErrAbortHandler)
		}, "[failed]"},
		"batches": {"POST /pins", func(_ http.ResponseWriter, r *http.Request) {
			fault.ReportPart(r.Context(), []error{nil, nil})
			fault.ReportPart(r.Context(), []error{consensus.ErrNoLeader, nil, consensus.ErrInvalid})
		}, "[ok failed]"},
	} {
		got := []fault.Outcome{}
		ws := NewWrites(slog.New(slog.DiscardHandler),
			func(_ string, o fault.Outcome) { got = append(got, o) })
		var ctx context.Context
		ctx, disconnect = context.WithCancel(t.Context())
		serveWatched(ctx, ws, c.request, c.serve)
		disconnect()
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestOutcomesOfWritesWhoseClientLeaves(t *testing.T) {
	var disconnect context.CancelFunc
	leave := func(http.ResponseWriter, *http.Request) { disconnect() }
	waited := func(idle time.Duration) http.HandlerFunc {
		return func(_ http.ResponseWriter, r *http.Request) {
			request.NoteWait(r.Context(), "copies", time.Now().Add(-idle))
		}
	}
	type steps []http.HandlerFunc
	cancelled, quota := report(context.Canceled), httperr.Refusal(507, errors.New("over quota"))
	for name, c := range map[string]struct {
		steps steps
		want  fault.Outcome
	}{
		"after a 503":              {steps{respond(503, ""), leave}, fault.Failed},
		"after a 400":              {steps{respond(400, ""), leave}, fault.Refused},
		"between status and cause": {steps{respond(500, ""), leave, report(io.EOF)}, fault.Failed},
		"before a 503":             {steps{leave, respond(503, "")}, fault.Abandoned},
		"after a 200":              {steps{respond(200, ""), leave, cancelled}, fault.Abandoned},
		"a broken connection":      {steps{leave, report(syscall.EPIPE)}, fault.Abandoned},
		"a full disk":              {steps{leave, report(syscall.ENOSPC)}, fault.Failed},
		"a broken disk":            {steps{leave, report(syscall.EIO)}, fault.Failed},
		"no leader":                {steps{leave, report(consensus.ErrNoLeader)}, fault.Failed},
		"a quota":                  {steps{leave, report(quota)}, fault.Abandoned},
		"early in a wait":          {steps{leave, waited(time.Second), cancelled}, fault.Abandoned},
		"late in a wait":           {steps{leave, waited(time.Minute), cancelled}, fault.Failed},
		"late, in kubo's words":    {steps{leave, waited(time.Minute), respond(500, "")}, fault.Failed},
		"after a wait has ended":   {steps{waited(time.Minute), leave, cancelled}, fault.Abandoned},
	} {
		var got []fault.Outcome
		ws := NewWrites(slog.New(slog.DiscardHandler),
			func(_ string, o fault.Outcome) { got = append(got, o) })
		var ctx context.Context
		ctx, disconnect = context.WithCancel(t.Context())
		serveWatched(ctx, ws, "POST /api/v0/add", func(w http.ResponseWriter, r *http.Request) {
			for _, step := range c.steps {
				step(w, r)
			}
		})
		disconnect()
		if !slices.Equal(got, []fault.Outcome{c.want}) {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

// A flood of failures with different texts is counted, but barely logged. A flood of mistakes does
// not use up the lines of the failures.
func TestFailedWritesAreLoggedAtABoundedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		counted := 0
		ws := NewWrites(slog.New(slog.NewTextHandler(&log, nil)),
			func(string, fault.Outcome) { counted++ })
		for _, status := range []int{500, 503} {
			for i := range 100 {
				serveWatched(t.Context(), ws, "POST /api/v0/add", respond(status, strings.Repeat("x", i)))
			}
		}
		time.Sleep(logInterval)
		serveWatched(t.Context(), ws, "POST /api/v0/add", respond(503, strings.Repeat("x", 1<<20)))
		lines := slices.Collect(strings.Lines(log.String()))
		last := lines[len(lines)-1]
		if counted != 201 || len(lines) != 2*logBurst+1 || !strings.HasSuffix(last, "skipped=90\n") ||
			len(last) > 2*maxReason {
			t.Errorf("counted %d writes and logged %d lines, want 201 and %d; the last: %.3000s", counted,
				len(lines), 2*logBurst+1, last)
		}
	})
}

func TestReadsPayNothingForTheWatch(t *testing.T) {
	ws := NewWrites(slog.New(slog.DiscardHandler), nil)
	h := ws.Watch(pathOf, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, r := range []*http.Request{httptest.NewRequest(http.MethodGet, "/bucket/key", nil),
		httptest.NewRequest(http.MethodPost, "/api/v0/cat?arg=a", nil)} {
		if n := testing.AllocsPerRun(10, func() { h.ServeHTTP(nil, r) }); n > 0 {
			t.Errorf("%s: got %v allocations, want none", r.URL, n)
		}
	}
}
