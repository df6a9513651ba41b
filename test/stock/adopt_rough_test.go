package stock

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// A repeated move extends pins that were extended at the source, and skips expired ones.
func endsStory(t *testing.T, _, to operator) {
	c, now := itest.InlineCID("ends"), time.Now().UTC()
	list := func(pinned, ends time.Time) string {
		return writeFile(t, t.TempDir(), "list", fmt.Appendf(nil,
			`{"cid":%q,"timestamp":%q,"expire_at":%q}`, c, pinned.Format(time.RFC3339),
			ends.Format(time.RFC3339)))
	}
	for _, step := range []struct {
		list, want string
		ends       bool
	}{
		{list(now.Add(-time.Hour), now.Add(-time.Minute)), "no pins", false},
		{list(now.Add(-time.Hour), now.Add(time.Hour)), "1 pin", true},
		{list(time.Time{}, time.Time{}), "1 pin, 1 of them there already", true},
		{list(now.Add(-time.Minute), time.Time{}), "1 pin", false},
	} {
		to.move(step.want, "adopt", step.list)
		shown, _ := to.on.Do(http.MethodGet, to.on.API+"/allocations/"+c)
		if ends := strings.Contains(string(shown), `"expire_at":"2`); ends != step.ends {
			t.Errorf("after %q the pin is %s", step.want, shown)
		}
	}
}

// The service has small pages and times without a zone, and fails now and then.
func roughServiceStory(t *testing.T, _, to operator) {
	var asked atomic.Int32
	c := itest.InlineCID("rough")
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer good":
			http.Error(w, `{"error":{"reason":"UNAUTHORIZED","details":"token expired"}}`,
				http.StatusUnauthorized)
		case r.URL.Query().Get("limit") == "1000":
			http.Error(w, `{"error":{"reason":"BAD_REQUEST","details":"at most 100"}}`,
				http.StatusBadRequest)
		case asked.Add(1) == 1:
			w.WriteHeader(http.StatusBadGateway)
		case asked.Load() == 2:
			fmt.Fprint(w, `{"count":1,"resu`)
		default:
			fmt.Fprintf(w, `{"count":1,"results":[{"requestid":"1","status":"failed",`+
				`"created":"2026-01-02T03:04:05","pin":{"cid":%q}}]}`, c)
		}
	}))
	defer service.Close()
	to.with("UNDERLAY_SOURCE_TOKEN=old").fails("token expired", "adopt", service.URL)
	to = to.with("UNDERLAY_SOURCE_TOKEN=good")
	to.move("1 pin", "adopt", service.URL)
	to.move("1 pin, 1 of them there already", "adopt", "--dry-run", service.URL)
}

func addressStory(t *testing.T, _, to operator) {
	cluster := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer cluster.Close()
	host := strings.TrimPrefix(cluster.URL, "http://")
	to.fails("user and password", "adopt", "http://ann:wrong@"+host)
	to.with("UNDERLAY_SOURCE_TOKEN=left over").move("no pins", "adopt", "http://ann:right@"+host)
	to.fails("percent-encode", "adopt", "http://ann:p@"+host+"/w#rd@"+host)
	to.fails("percent-encode", "adopt", "http://ann:p/w@"+host)
	to.fails("http://HOST:PORT", "adopt", host)
	to.fails("http://HOST:PORT", "adopt", "/ip4/127.0.0.1/tcp/9094")
}
