package rpc

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/proxy/fault"
)

// Behind a proxy, long output is sent while the command runs, and its error stays in the trailer.
func TestOnlyShortOutputIsHeldBack(t *testing.T) {
	const item = `{"Success":false,"Text":"Ping error"}` + "\n"
	for name, c := range map[string]struct {
		items int
		pause time.Duration
		long  bool
	}{
		"short": {items: 2, pause: time.Second},
		"slow":  {items: 6, pause: time.Second, long: true},
		"large": {items: 2 * shortSize / len(item), long: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/v0/ping", nil)
			r.Header.Set("Via", "1.1 proxy")
			var streamed string
			withAcks(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				for range c.items {
					_, _ = io.WriteString(w, item)
					w.(http.Flusher).Flush()
					<-time.After(c.pause)
				}
				streamed = got.Body.String()
				w.Header().Set(fault.StreamError, "ping failed")
			})).ServeHTTP(got, r)
			late := got.Header().Get(fault.StreamError)
			if c.long && (streamed != strings.Repeat(item, c.items) || late == "") {
				t.Errorf("%s: %d bytes were streamed, with the trailer %q", name, len(streamed), late)
			}
			if !c.long && (got.Code != http.StatusInternalServerError ||
				!strings.Contains(got.Body.String(), "ping failed: Ping error; Ping error")) {
				t.Errorf("%s: status %d, %s", name, got.Code, got.Body)
			}
		})
	}
}
