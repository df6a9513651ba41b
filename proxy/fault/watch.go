package fault

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/httpserver"
)

// Outcome says how a write has ended, and whose fault a failure is.
type Outcome string

// The outcomes of a write. Only Failed needs the operator.
const (
	OK        Outcome = "ok"
	Failed    Outcome = "failed"    // the cluster could not do it
	Refused   Outcome = "refused"   // the client has made a mistake, or is over its quota
	Abandoned Outcome = "abandoned" // the client has disconnected or stalled first
)

// Result is the end of a write.
type Result struct {
	Outcome Outcome
	Err     error // nil if the outcome is OK
}

// Judge returns the result of the write of ctx, which has just ended with err; nothing else decides
// whose fault a failure is. err may be nil.
func Judge(ctx context.Context, err error) Result {
	if err == nil {
		return Result{Outcome: OK}
	}
	switch status := Status(err); {
	case errors.Is(ctx.Err(), context.Canceled), httpserver.Stalled(ctx):
		return Result{Abandoned, err}
	case status < http.StatusInternalServerError, status == http.StatusNotImplemented,
		httperr.IsRefusal(err), httperr.CodeOf(err) == httperr.OverQuota:
		return Result{Refused, err}
	}
	return Result{Failed, err}
}

// Watch collects the reports about one write, for the edge of its request; see proxy.Writes.
// A response alone does not show a failure in its body, or whether a 507 is due to a quota. The
// zero value is ready to use, and any goroutine of the request may report.
type Watch struct {
	// Part receives the results of ReportPart at once. It may be nil.
	Part func(Result)

	mu        sync.Mutex
	reported  Result
	delegated bool
}

type watchKey struct{}

// Attach returns a context whose reports go to w.
func (w *Watch) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, watchKey{}, w)
}

// Reported returns the reported failure; its error is nil without one. delegated means that the
// write was counted elsewhere: in parts, or by the member to which it was forwarded.
func (w *Watch) Reported() (_ Result, delegated bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.reported, w.delegated
}

func watchOf(ctx context.Context) *Watch {
	w, _ := ctx.Value(watchKey{}).(*Watch)
	return w
}

// Watched reports whether the request of ctx is a write, whose edge logs its failure.
func Watched(ctx context.Context) bool { return watchOf(ctx) != nil }

// Report records that the write of ctx has failed with err, whatever the status of its response.
// The first report counts, unless a later one blames the cluster. Report does nothing for a nil
// error, and for other requests.
func Report(ctx context.Context, err error) {
	w := watchOf(ctx)
	if w == nil || err == nil {
		return
	}
	now := Judge(ctx, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reported.Err == nil || now.Outcome == Failed && w.reported.Outcome != Failed {
		w.reported = now
	}
}

// ReportPart counts a part of a request as a write of its own, which has just ended with the errors
// of its items. It is for requests that may stay open for days.
func ReportPart(ctx context.Context, errs []error) {
	w := watchOf(ctx)
	if w == nil || w.Part == nil {
		return
	}
	Delegate(ctx)
	worst := Result{Outcome: OK}
	for _, err := range errs {
		if err != nil && worst.Outcome != Failed {
			worst = Judge(ctx, err)
		}
	}
	w.Part(worst)
}

// Delegate records that the write of ctx is counted elsewhere, unless it fails on this peer too.
func Delegate(ctx context.Context) {
	if w := watchOf(ctx); w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.delegated = true
	}
}
