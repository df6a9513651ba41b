package member

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/proxy/fault"
)

// UnreachableHeader lists the peers that are missing from a response for the whole cluster.
const UnreachableHeader = "X-Underlay-Unreachable"

// report records what is missing from a response while a kubo command produces it.
type report struct {
	mu      sync.Mutex
	missing []string
	errs    []error
}

type reportKey struct{}

// ReportMissing records that a peer is missing from the response to the request of ctx.
func ReportMissing(ctx context.Context, id peer.ID) {
	if r, ok := ctx.Value(reportKey{}).(*report); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		if name := id.String(); !slices.Contains(r.missing, name) {
			r.missing = append(r.missing, name)
		}
	}
}

// isMissing reports whether a peer is missing from the response to the request of ctx.
func isMissing(ctx context.Context, id peer.ID) bool {
	r, ok := ctx.Value(reportKey{}).(*report)
	if !ok {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.missing, id.String())
}

// ReportBroken records that the response to the request of ctx is incomplete. Part of it may
// already have been sent.
func ReportBroken(ctx context.Context, err error) {
	if r, ok := ctx.Value(reportKey{}).(*report); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.errs = append(r.errs, err)
	}
}

func (r *report) unreachable() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.missing, ", ")
}

func (r *report) broken() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(r.errs...)
}

// withReport adds the responding peer and the missing peers and errors to the headers and trailers
// of next.
func withReport(id peer.ID, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		gaps := &report{}
		w.Header().Set(Header, id.String())
		next.ServeHTTP(reportWriter{w, gaps},
			r.WithContext(context.WithValue(r.Context(), reportKey{}, gaps)))
		if err := gaps.broken(); err != nil && w.Header().Get(fault.StreamError) == "" {
			w.Header().Set(fault.StreamError, err.Error())
		}
	})
}

// reportWriter completes the headers when the response begins. If kubo exposes its headers to
// scripts of other websites, it exposes ours too.
type reportWriter struct {
	http.ResponseWriter
	gaps *report
}

// ExposeHeader lists the headers that scripts of other websites may read.
const ExposeHeader = "Access-Control-Expose-Headers"

// WriteHeader implements http.ResponseWriter.
func (w reportWriter) WriteHeader(status int) {
	ours := Header
	if missing := w.gaps.unreachable(); missing != "" {
		w.Header().Set(UnreachableHeader, missing)
		ours += ", " + UnreachableHeader
	}
	if exposed := w.Header().Get(ExposeHeader); exposed != "" {
		w.Header().Set(ExposeHeader, exposed+", "+ours)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Flush implements http.Flusher, which kubo needs.
func (w reportWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

// Unwrap lets http.ResponseController use the methods of the underlying writer.
func (w reportWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
