package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/fault"
)

// This file lets a request choose between linearizable and stale reads of the pinset.

// A read of the pinset sees every change acknowledged before it. A request can ask for a stale read
// instead, by query parameter or header. Such a read needs no leader.
const (
	parameter = "consistency"
	header    = "X-Consistency"
)

// WithConsistency applies the consistency that a request asks for. It removes the parameter from
// the query before next sees the request.
func WithConsistency(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var query url.Values
		if HasParameter(r, parameter) {
			query = r.URL.Query()
		}
		switch level := cmp.Or(query.Get(parameter), r.Header.Get(header)); level {
		case "", "linearizable":
		case "stale":
			r = r.WithContext(consensus.WithStale(r.Context()))
		default:
			fault.WriteREST(w, http.StatusBadRequest, fmt.Errorf("parameter %s invalid: %q is neither "+
				"linearizable nor stale", parameter, level))
			return
		}
		if query.Has(parameter) {
			query.Del(parameter)
			r = r.Clone(r.Context())
			r.URL.RawQuery = query.Encode()
		}
		next.ServeHTTP(w, r)
	})
}
