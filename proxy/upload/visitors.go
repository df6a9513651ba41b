package upload

import (
	"math"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/httpserver"
)

// visitorPause is the maxPause of the visitors' budget. Their uploads wait for half of it, because
// public load balancers end a request after a minute of silence.
const visitorPause = time.Minute

// visitorBytes returns the size of the visitors' part of a budget. It leaves room in that half for
// one upload that is larger than the quick pool.
func visitorBytes(bytes int64) int64 { return max(bytes/2-UsualCost, bytes/4) }

// ServeVisitor is like Admit for one authorized upload on the public gateway. All such uploads
// together get at most half of the budget, and no longer pauses than their server allows. A nil
// budget has no limit.
func (b *Budget) ServeVisitor(w http.ResponseWriter, r *http.Request, next http.HandlerFunc,
	refuse func(w http.ResponseWriter, r *http.Request, status int, err error)) {
	if b == nil {
		next(w, r)
		return
	}
	length := r.ContentLength
	r = r.WithContext(r.Context())
	if length < 0 { // such a share would grow in the whole budget before it does in the visitors'
		r.ContentLength = math.MaxInt64
	}
	admitted := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		httpserver.AllowPauses(r.Context(), httpserver.Pauses{})
		r.ContentLength = length
		next(w, r)
	})
	cost := func(*http.Request) int64 { return UsualCost }
	b.visitors.Admit(b.Admit(admitted, cost, refuse), cost, refuse).ServeHTTP(w, r)
}
