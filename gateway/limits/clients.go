package limits

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// bodyTimeout bounds the wait for a request body. No request to the gateway needs a large one.
	bodyTimeout = 10 * time.Second
	// drainTimeout and drainBytes bound the reading of a request body that is not used.
	drainTimeout = 500 * time.Millisecond
	drainBytes   = 64 << 10
)

// Clients passes requests to next while each client stays within its limits. It refuses others with
// 400, 414, or 429 and a time to retry. It disconnects readers below the minimum rate.
func (o *Options) Clients(next http.Handler) http.Handler {
	return o.clients(newClientTable(float64(o.ClientRate), o.ClientBurst, o.ClientRequests), next)
}

func (o *Options) clients(table *clientTable, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		drainBody(w, r)
		if why := o.checkURL(r); why != nil {
			o.refuse(w, why)
			return
		}
		if key, limited := o.Client(r); limited {
			v, wait, why := table.enter(key, time.Now(), o.MayWait != nil && o.MayWait(r))
			if why != nil {
				o.refuse(w, why)
				return
			}
			defer table.leave(v)
			if wait > 0 && !syncs.Sleep(r.Context(), wait) {
				panic(http.ErrAbortHandler) // the client has gone, and must not get an empty 200
			}
		}
		if o.MinSendRate > 0 {
			p := &pacedWriter{ResponseWriter: w, rate: float64(o.MinSendRate), grace: o.MaxReadPause,
				credit: o.MaxReadPause}
			defer p.end()
			w = p
		}
		next.ServeHTTP(w, r)
	})
}

// checkURL returns a refusal if the request's URL is too long or too deep, or nil.
func (o *Options) checkURL(r *http.Request) *refusal {
	switch {
	case len(r.RequestURI) > o.MaxPathLength:
		return &refusal{kind: KindShape, status: http.StatusRequestURITooLong,
			reason: fmt.Sprintf("The address is longer than the %d bytes that this gateway reads.",
				o.MaxPathLength)}
	case strings.Count(r.URL.Path, "/") > o.MaxPathDepth:
		return &refusal{kind: KindShape, status: http.StatusBadRequest,
			reason: fmt.Sprintf("The path has more than the %d parts that this gateway follows.",
				o.MaxPathDepth)}
	}
	return nil
}

// drainBody bounds the time for the body of a request. It reads and drops the body of a GET or
// HEAD: some proxies send an empty one with each request, and the server notices that a client has
// gone only after the end of the body. If that does not come soon, the request is served anyway, as
// the last one on its connection.
func drainBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength == 0 {
		return
	}
	conn := http.NewResponseController(w) // not a connection if it has no deadlines
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		_ = conn.SetReadDeadline(time.Now().Add(bodyTimeout))
		return
	}
	_ = conn.SetReadDeadline(time.Now().Add(drainTimeout))
	if _, err := io.CopyN(io.Discard, r.Body, drainBytes); errors.Is(err, io.EOF) {
		_ = conn.SetReadDeadline(time.Time{})
	}
}
