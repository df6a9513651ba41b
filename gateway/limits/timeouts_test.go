package limits

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// askInVirtualTime is ask for a handler that runs with a virtual clock. Its timeouts then expire
// only while the handler waits, however busy the machine is.
func askInVirtualTime(t *testing.T, h http.Handler) (res *http.Response, body string, err error) {
	synctest.Test(t, func(t *testing.T) {
		listener := testkit.NewPipes()
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: h}}
		server.Start()
		defer server.Close()
		res, body, err = askThrough(listener.Transport(), server.URL)
	})
	return res, body, err
}

func TestContentThatDoesNotCome(t *testing.T) {
	o := withLimits(bounds{RetrievalTimeout: 50 * time.Millisecond})
	res, body, err := askInVirtualTime(t, o.Concurrency(stuck(make(chan struct{}, 1))))
	testkit.Must(t, err)
	if res.StatusCode != 504 || !strings.Contains(body, "50ms") || !strings.Contains(body, "provider") {
		t.Errorf("%v %q", res, body)
	}
	if res.Header.Get("Cache-Control") != "no-store" || res.Header.Get("Etag") != "" {
		t.Errorf("headers of content: %v", res.Header)
	}
}

func TestContentThatStops(t *testing.T) {
	h := withLimits(bounds{RetrievalTimeout: 50 * time.Millisecond}).Concurrency(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "begun")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			_, _ = io.WriteString(w, "an error that looks like content")
		}))
	if res, body, err := askInVirtualTime(t, h); err == nil || body != "begun" {
		t.Errorf("looks complete: %v %q", res, body)
	}
}

// The retrieval timeout covers the wait for content, not the wait for the reader.
func TestReaderMayTakeItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &slowWriter{ResponseWriter: httptest.NewRecorder(), delay: 100 * time.Millisecond}
		var failed error
		withLimits(bounds{RetrievalTimeout: 60 * time.Millisecond}).Concurrency(
			http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				for range 3 {
					_, err := w.Write(make([]byte, 2*maxBuffered)) // too large to be held back
					failed = errors.Join(failed, err)
				}
			})).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
		if failed != nil {
			t.Error(failed)
		}
	})
}

// Load balancers consider a peer broken that closes a connection without a status line.
func TestEachResponseHasAStatus(t *testing.T) {
	for _, c := range []struct{ pieces, status int }{{0, 504}, {1, 504}, {8, 504}, {9, 206},
		{30, 206}} {
		o := withLimits(bounds{RetrievalTimeout: 50 * time.Millisecond})
		h := o.Clients(o.Concurrency(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "1000000")
			w.Header().Set("Content-Range", "bytes 0-999999/2000000")
			w.WriteHeader(http.StatusPartialContent)
			for range c.pieces {
				_, _ = w.Write(make([]byte, 1000))
			}
			<-r.Context().Done()
		})))
		res, body, err := askInVirtualTime(t, h)
		if res == nil || res.StatusCode != c.status || (err == nil) != (c.status == 504) {
			t.Errorf("after %d pieces: %v, %d bytes, %v; want status %d", c.pieces, res, len(body),
				err, c.status)
		} else if c.status == 504 && res.Header.Get("Content-Range") != "" {
			t.Errorf("after %d pieces: headers of content: %v", c.pieces, res.Header)
		}
	}
}

func TestResponseThatTakesTooLong(t *testing.T) {
	h := withLimits(bounds{MaxRequestDuration: 100 * time.Millisecond}).Concurrency(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			for syncs.Sleep(r.Context(), time.Millisecond) {
				_, _ = io.WriteString(w, "content")
				_ = http.NewResponseController(w).Flush()
			}
		}))
	if res, _, err := askInVirtualTime(t, h); err == nil {
		t.Errorf("looks complete: %v", res)
	}
}
