package limits

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// A wait that the gateway chooses costs a request neither its time nor its slot.
func TestPausedRequestIsNotStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withLimits(bounds{RetrievalTimeout: time.Second, MaxConcurrentRequests: 1})
		resumed := make(chan struct{})
		handler := o.Concurrency(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			resume := Pause(r.Context())
			<-resumed
			resume()
			_, _ = io.WriteString(w, "content")
		}))
		time.AfterFunc(time.Minute, func() { close(resumed) })
		time.AfterFunc(time.Minute/2, func() {
			handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/other", nil))
		})
		paused := httptest.NewRecorder()
		handler.ServeHTTP(paused, httptest.NewRequest("GET", "/", nil))
		if paused.Code != http.StatusOK || paused.Body.String() != "content" {
			t.Errorf("%d %q", paused.Code, paused.Body)
		}
	})
}
