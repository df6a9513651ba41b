package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/underlay/underlay/proxy/fault"
)

// acks collects the acknowledgements that the response to a request waits for. The command itself
// does not wait: it may pin more meanwhile, and its pin lock would keep garbage from collections.
type acks struct {
	mu            sync.Mutex
	awaits        []func(context.Context) error
	atEnd         []func() // called when the request ends
	failureStatus int      // response status if the command fails; 0: the command's own
	cause         error    // the cluster's error, which kubo's command may lose; nil: none
	adds          bool     // the command is an add, which stores whole DAGs
	files         bool     // the command uses the files

	storing  sync.RWMutex        // read-locked while an add stores a batch; see paceAdd
	response http.ResponseWriter // see interruptBody
}

func acksOf(ctx context.Context) (*acks, bool) {
	a := optionsOf(ctx).acks
	return a, a != nil
}

// awaitLater makes the response to the request of ctx wait for await, until the deadline of ctx.
// Outside a request it does nothing.
func awaitLater(ctx context.Context, await func(context.Context) error) {
	a, ok := acksOf(ctx)
	if !ok {
		return
	}
	if deadline, ok := ctx.Deadline(); ok {
		inTime := await
		await = func(ctx context.Context) error {
			ctx, cancel := context.WithDeadline(ctx, deadline)
			defer cancel()
			return inTime(ctx)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.awaits = append(a.awaits, await)
}

// pending reports whether the response has to wait.
func (a *acks) pending() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.awaits) > 0
}

func (a *acks) wait(ctx context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	var errs []error
	for _, await := range a.awaits {
		errs = append(errs, await(ctx))
	}
	return errors.Join(errs...)
}

// atEnd registers f to be called when the request of ctx ends.
func atEnd(ctx context.Context, f func()) {
	if a, ok := acksOf(ctx); ok {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.atEnd = append(a.atEnd, f)
	}
}

// end calls the functions registered with atEnd.
func (a *acks) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, f := range a.atEnd {
		f()
	}
}

// interruptBody ends a read of the request's body that is waiting for the client, because the
// command of ctx has failed. A later read may wait again.
func interruptBody(ctx context.Context) {
	if a, ok := acksOf(ctx); ok {
		fault.NoteAnswer(ctx) // the client has not left
		// If this fails, the read ends with the client's next bytes.
		_ = http.NewResponseController(a.response).SetReadDeadline(time.Now())
	}
}

// NoteFailure records the status of a cluster error for the response to the request of ctx, and
// returns err. Kubo's commands would return 500, although a retry may succeed.
func NoteFailure(ctx context.Context, err error) error {
	a, ok := acksOf(ctx)
	if status := fault.Status(err); ok && err != nil && (status > http.StatusInternalServerError ||
		status == http.StatusForbidden) {
		a.refuseWith(ctx, status, err)
	} else if ok && errors.As(err, new(syscall.Errno)) { // such as an I/O error of a disk
		a.noteCause(err)
	}
	if ok && a.files && errors.Is(err, syscall.ENOSPC) && !errors.Is(err, errFilesNeedSpace) {
		return fmt.Errorf("%w (%w)", err, errFilesNeedSpace)
	}
	return err
}

// refuseWith records the status of a failure. A command cancels its other work after a failure, so
// cancelled work does not replace an earlier status.
func (a *acks) refuseWith(ctx context.Context, status int, cause error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failureStatus == 0 || !errors.Is(ctx.Err(), context.Canceled) {
		a.failureStatus, a.cause = status, cause
	}
}

// noteCause records an error of the cluster that does not change the status.
func (a *acks) noteCause(cause error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cause = cmp.Or(a.cause, cause)
}

// failure returns the error recorded by NoteFailure, or nil.
func (a *acks) failure() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.cause
}

// errFilesNeedSpace explains why a full peer refuses a change of the files, although others have
// free space.
var errFilesNeedSpace = errors.New("the files are on every peer, and need room on the leader; " +
	"content that is only added and pinned may be on any member")

// refusal returns the status recorded by NoteFailure, or 0.
func (a *acks) refusal() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failureStatus
}
