// Package fault turns results and errors into HTTP responses. [Status] maps an error to a status
// for all private APIs, [Code] maps it to a code for the REST API, and the Write functions write it
// in the form of each API. [Handler] is the common form of their routes. [Judge] decides whose
// fault a failed write is.
package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"syscall"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipld/go-ipld-prime/datamodel"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
)

// RetryAfter is the Retry-After header of every 503, in seconds. An election takes about that long.
const RetryAfter = "1"

// StreamError is the trailer for an error after the first byte of a response. Clients behind
// a proxy get an aborted response instead; see proxy.ExposeLateErrors.
const StreamError = "X-Stream-Error"

// The REST API's trailers for the status and the code of an error after the first byte.
const (
	StreamStatus = "X-Stream-Status"
	StreamCode   = "X-Stream-Code"
)

// ErrUnknownRoute is the error for a path that the REST API does not have.
var ErrUnknownRoute = httperr.WithCode(api.CodeUnknownRoute,
	Errorf(http.StatusNotFound, "not found"))

// With attaches an HTTP status to err without changing its text.
func With(status int, err error) error { return httperr.With(status, err) }

// Errorf returns a new error with an HTTP status.
func Errorf(status int, format string, args ...any) error {
	return With(status, fmt.Errorf(format, args...))
}

// Status maps an error to an HTTP status; nothing else does. An error in the chain with an
// HTTPStatus() int method takes precedence, then the sentinels of consensus and of the libraries.
// Any other error is a 500.
func Status(err error) int {
	if status := httperr.Status(err); status != 0 {
		return status
	}
	switch {
	case Unavailable(err):
		return http.StatusServiceUnavailable
	case errors.Is(err, consensus.ErrUnknownOutcome):
		return http.StatusGatewayTimeout
	case errors.Is(err, consensus.ErrDiskFull), errors.Is(err, syscall.ENOSPC):
		return http.StatusInsufficientStorage
	case errors.Is(err, consensus.ErrConflict):
		return http.StatusConflict
	case errors.Is(err, consensus.ErrInvalid):
		return http.StatusBadRequest
	case isAbsent(err):
		return http.StatusNotFound
	case errors.Is(err, &path.ErrInvalidPath{}):
		return http.StatusBadRequest
	case errors.Is(err, context.DeadlineExceeded):
		return http.StatusGatewayTimeout
	case errors.Is(err, context.Canceled):
		// Either the client is gone, or this peer is stopping and another one can serve the request.
		return http.StatusServiceUnavailable
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return http.StatusRequestEntityTooLarge
	}
	return http.StatusInternalServerError
}

// Code returns the code of an error that is sent with a status: its own, or that of the status.
func Code(status int, err error) api.ErrorCode {
	return cmp.Or(httperr.CodeOf(err), api.CodeOfStatus(status))
}

// Unavailable reports whether a retry on another peer, or here a little later, may succeed.
func Unavailable(err error) bool {
	for _, target := range []error{
		consensus.ErrNoLeader, consensus.ErrOverloaded, consensus.ErrClosed, consensus.ErrNotMember,
	} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// isAbsent reports whether the requested object does not exist.
func isAbsent(err error) bool {
	if errors.Is(err, state.ErrNotFound) || errors.Is(err, routing.ErrNotFound) ||
		ipld.IsNotFound(err) {
		return true
	}
	_, noLink := errors.AsType[*resolver.ErrNoLink](err)
	_, noLinks := errors.AsType[datamodel.ErrWrongKind](err) // for a path that leads through a file
	return noLink || noLinks
}
