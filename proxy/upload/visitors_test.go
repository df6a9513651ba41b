package upload

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Visitors of all sizes fill their half. The others are refused, and clients do not wait.
func TestVisitorsGetHalfOfTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, each = 16 * UsualCost, 25
		b := NewBudget(size, time.Hour, slog.New(slog.DiscardHandler))
		used := func() int64 { return b.small.used + b.large.used + b.quick.used }
		content, lengths := make([]byte, 2*probeLength), []int64{2 * probeLength, 1 << 30, -1}
		end := make(chan struct{})
		var all sync.WaitGroup
		var served, refused atomic.Int64
		visit := func(length int64) {
			r := httptest.NewRequest("POST", "/", bytes.NewReader(content))
			r.ContentLength = length
			b.ServeVisitor(httptest.NewRecorder(), r, func(_ http.ResponseWriter, r *http.Request) {
				if n, err := io.Copy(io.Discard, r.Body); n != int64(len(content)) || err != nil ||
					r.ContentLength != length {
					t.Errorf("length %d: got %d bytes of %d: %v", length, n, r.ContentLength, err)
				}
				served.Add(1)
				<-end
			}, func(_ http.ResponseWriter, _ *http.Request, status int, err error) {
				if status == http.StatusServiceUnavailable && errors.Is(err, ErrBusy) {
					refused.Add(1)
				}
			})
		}
		for i := range each * len(lengths) {
			all.Go(func() { visit(lengths[i%len(lengths)]) })
		}
		<-time.After(visitorPause)
		if used() > size/2 || used() < size/4 || refused.Load() == 0 ||
			served.Load()+refused.Load() != int64(each*len(lengths)) {
			t.Errorf("%d visitors have %d of %d bytes, and %d are refused", served.Load(), used(), size,
				refused.Load())
		}
		clients{count: 3, size: large, rate: fast, within: 5 * time.Second}.check(t, b)
		close(end)
		all.Wait()
		if used() != 0 {
			t.Errorf("%d bytes are not released", used())
		}
	})
}
