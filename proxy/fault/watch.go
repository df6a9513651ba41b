package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/request"
)

// Outcome says how a write has ended, and whose fault a failure is.
type Outcome string

// The outcomes of a write. Only Failed needs the operator.
const (
	OK        Outcome = "ok"
	Failed    Outcome = "failed"    // the cluster could not do it
	Refused   Outcome = "refused"   // the client has made a mistake, or is over its quota
	Abandoned Outcome = "abandoned" // the client has left a write that was going well
)

// Result is the end of a write.
type Result struct {
	Outcome Outcome
	Err     error // nil if the outcome is OK
}

// Judge returns the result of the write of ctx, which has just ended with err; nothing else decides
// whose fault a failure is. err may be nil. A client's departure causes errors of many kinds, so it
// explains every error but an evident fault, unless the cluster has kept the client waiting.
func Judge(ctx context.Context, err error) Result {
	if err == nil {
		return Result{Outcome: OK}
	}
	status := Status(err)
	mistake := status < http.StatusInternalServerError || status == http.StatusNotImplemented ||
		httperr.IsRefusal(err) || httperr.CodeOf(err) == httperr.OverQuota
	switch left, wait := hasLeft(ctx), request.Overdue(ctx); {
	case !mistake && isEvidentFault(err):
		return Result{Failed, err}
	case left && wait != "":
		return Result{Failed, fmt.Errorf("the client gave up after %s: %w", wait, err)}
	case left:
		return Result{Abandoned, err}
	case mistake, httperr.IsOfInput(err):
		return Result{Refused, err}
	}
	return Result{Failed, err}
}

// isEvidentFault reports whether neither a client's input nor its departure can have caused err.
func isEvidentFault(err error) bool {
	return Status(err) == http.StatusInsufficientStorage || Unavailable(err) ||
		errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS)
}

// hasLeft reports whether the client has disconnected or stalled before it was sent an error.
func hasLeft(ctx context.Context) bool {
	if w := watchOf(ctx); w != nil && w.answered.Load() {
		return false
	}
	return errors.Is(ctx.Err(), context.Canceled) || httpserver.Stalled(ctx)
}

// NoteAnswer records that the write of ctx is about to send the status of an error. Clients hang up
// when they see it, which does not abandon the write.
func NoteAnswer(ctx context.Context) {
	if w := watchOf(ctx); w != nil && !hasLeft(ctx) {
		w.answered.Store(true)
	}
}

// Watch collects the reports about one write, for the edge of its request; see proxy.Writes.
// A response alone does not show a failure in its body, or whether a 507 is due to a quota. The
// zero value is ready to use, and any goroutine of the request may report.
type Watch struct {
	// Part receives the results of ReportPart at once. It may be nil.
	Part func(Result)

	answered atomic.Bool // see NoteAnswer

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
