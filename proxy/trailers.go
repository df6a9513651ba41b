package proxy

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// ExposeLateErrors shows failures to clients behind a proxy, which may drop trailers. If next puts
// an error into the trailer, such a client gets an aborted response, and the log gets the error.
// Responses to direct clients are unchanged.
//
// It belongs on the listeners for clients only. Members send trailers to each other, and the one
// that has the client's connection aborts it.
func ExposeLateErrors(logger *slog.Logger, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !mayDropTrailers(r) {
			next.ServeHTTP(w, r)
			return
		}
		// For access.ThroughProxy in next, and in a member to which next forwards the request.
		r.Header.Add("Via", ownVia)
		path := r.URL.Path // handlers change the URL
		seen := &request.Recorder{ResponseWriter: w}
		next.ServeHTTP(seen, r)
		late := lateError(w.Header())
		if late == "" || seen.Status >= http.StatusBadRequest {
			return
		}
		if seen.Status == 0 {
			fault.WriteREST(w, http.StatusInternalServerError, errors.New(late))
			return
		}
		// A client that has disconnected is no news, and Writes logs the failure of a write.
		if r.Context().Err() == nil && !fault.Watched(r.Context()) {
			logger.WarnContext(r.Context(), "response aborted", "method", r.Method, "path", path,
				"error", late)
		}
		seen.Flush() // the output may have errors of single items
		panic(http.ErrAbortHandler)
	})
}

// lateError returns the errors in the trailer of a finished response, or "".
func lateError(h http.Header) string {
	texts := slices.Concat(h[fault.StreamError], h[http.TrailerPrefix+fault.StreamError])
	return strings.Join(texts, "; ")
}

// mayDropTrailers reports whether a request has a sign of a proxy: one of its headers, HTTP/1.0,
// which has no trailers, or a Host with another port than the listener's. Another host name is no
// sign, because direct clients use names too.
func mayDropTrailers(r *http.Request) bool {
	if access.ThroughProxy(r) || !r.ProtoAtLeast(1, 1) {
		return true
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return false
	}
	implied := "80"
	if r.TLS != nil {
		implied = "443"
	}
	_, port, _ := net.SplitHostPort(r.Host) // empty if the host has none
	return cmp.Or(port, implied) != strconv.Itoa(local.Port)
}
