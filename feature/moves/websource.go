package moves

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/webget"
)

// webSource decides which failures of a web server are retried, and when. One goroutine uses it.
type webSource struct {
	run *run
	// isGateway is set for an IPFS gateway. Its errors other than 429 and 503 get few retries,
	// because they may mean that it cannot find the content, which the next gateway may have.
	isGateway bool
	reached   bool // the server has responded before, so a refused connection means a restart
	failures  int  // a gateway's failures, not counting 429 and 503
}

// maxRetries limits how often a failed gateway request is retried, and how often an interrupted
// download is resumed.
const maxRetries = 2

// retry repeats f while the server's errors are temporary, for at most the move's stall timeout.
func (s *webSource) retry(ctx context.Context, f func() error) error {
	var notBefore time.Time
	return s.run.retry(ctx, func() error {
		if wait := time.Until(notBefore); wait > 0 && !syncs.Sleep(ctx, wait) {
			return ctx.Err()
		}
		err := f()
		refused, _ := errors.AsType[webget.StatusError](err)
		s.reached = s.reached || err == nil || refused.Status != 0 || isBroken(err)
		switch {
		case err == nil || ctx.Err() != nil || !s.mayRecover(err):
			return err
		case refused.Wait > s.run.stallTimeout:
			// The error is not wrapped, because its HTTP status would cause another retry.
			return fmt.Errorf("%s, and asks to wait %s; repeat the move then, or raise its patience",
				err.Error(), human.Duration(refused.Wait))
		}
		notBefore = time.Now().Add(refused.Wait)
		return httperr.With(http.StatusServiceUnavailable, err)
	})
}

func (s *webSource) mayRecover(err error) bool {
	if isTransient(err) {
		return true
	}
	// A gateway's timeout is not retried, because it means that the gateway cannot find the content.
	if s.isGateway {
		s.failures++
		status := httperr.Status(err)
		return s.failures <= maxRetries && (isCutOff(err) ||
			status == http.StatusInternalServerError || status == http.StatusBadGateway)
	}
	if refused, ok := errors.AsType[webget.StatusError](err); ok {
		return refused.Status == http.StatusRequestTimeout ||
			refused.Status >= http.StatusInternalServerError && refused.Status != http.StatusNotImplemented
	}
	return isBroken(err) || s.reached && errors.As(err, new(*net.OpError))
}

// isBroken reports whether an established connection has ended early or fallen silent.
func isBroken(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op != "dial" && op.Timeout() {
		return true
	}
	return isCutOff(err)
}

// isCutOff reports whether an established connection has ended early.
func isCutOff(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
