package limits

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// bodyTimeout bounds the wait for a request body. Only uploads have a large one; see Uploads.
	bodyTimeout = 10 * time.Second
	// drainTimeout and drainBytes bound the reading of a request body that is not used.
	drainTimeout = 500 * time.Millisecond
	drainBytes   = 64 << 10
)

// Clients passes requests to next while each client stays within its limits. A bounded number of
// further requests wait, because a browser never repeats a refused one. Clients refuses the others
// with 400, 414, or 429 and a time to retry. It disconnects readers below the minimum rate.
func (o *Options) Clients(next http.Handler) http.Handler {
	table := newClientTable(float64(o.ClientRate), o.ClientBurst, o.ClientRequests)
	if o.MaxConnections > 0 { // the server cannot replace the connection of a waiting request
		table.freePlaces = min(table.freePlaces, o.MaxConnections/2)
	}
	return o.clients(table, next)
}

func (o *Options) clients(table *clientTable, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		drainBody(w, r)
		if why := o.checkURL(r); why != nil {
			o.refuse(w, why)
			return
		}
		if key, limited := o.Client(r); limited {
			v, place, why := table.enter(key, time.Now(), mayWait(r))
			if place != nil {
				why = table.await(r.Context(), o.Stop, v, place)
				if why != nil && r.Context().Err() != nil {
					panic(http.ErrAbortHandler) // the client has gone, and must not get an empty 200
				}
			}
			if why != nil {
				o.refuse(w, why)
				return
			}
			defer table.leave(v)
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

// mayWait reports whether a request may wait in its client's queue. The body of an upload would
// take memory meanwhile, and would hide that the client has gone.
func mayWait(r *http.Request) bool {
	return r.ContentLength == 0 || r.Method == http.MethodGet || r.Method == http.MethodHead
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
