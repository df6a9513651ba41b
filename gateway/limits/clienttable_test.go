package limits

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const visitor = "192.0.2.1"

// responses counts the statuses of concurrent requests.
type responses struct {
	sync.WaitGroup
	ok, tooMany, unavailable atomic.Int64
}

// send starts clients that share a number of requests.
func (r *responses) send(h http.Handler, from string, atOnce, requests int) {
	var sent atomic.Int64
	for range atOnce {
		r.Go(func() {
			for sent.Add(1) <= int64(requests) {
				switch get(h, "/", from).StatusCode {
				case http.StatusOK:
					r.ok.Add(1)
				case http.StatusTooManyRequests:
					r.tooMany.Add(1)
				case http.StatusServiceUnavailable:
					r.unavailable.Add(1)
				}
			}
		})
	}
}

// A browser gets all pictures of a gallery, as fast as its limits allow, and no faster.
func TestGalleryLoadsCompletely(t *testing.T) {
	const pictures, work = 1500, 10 * time.Millisecond
	for name, row := range map[string]struct {
		bounds
		took time.Duration
	}{
		"defaults":     {bounds{ClientRate: 100, ClientBurst: 500, ClientRequests: 256}, 10 * time.Second},
		"low rate":     {bounds{ClientRate: 20, ClientBurst: 200, ClientRequests: 256}, 65 * time.Second},
		"few requests": {bounds{ClientRequests: 3}, 5 * time.Second},
		"both low":     {bounds{ClientRate: 20, ClientBurst: 200, ClientRequests: 3}, 65 * time.Second},
	} {
		for _, atOnce := range []int{6, 128, 290} {
			t.Run(fmt.Sprint(name, "/", atOnce), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var running atomic.Int64
					h := withLimits(row.bounds).Clients(http.HandlerFunc(
						func(http.ResponseWriter, *http.Request) {
							defer running.Add(-1)
							if now := running.Add(1); now > int64(row.ClientRequests) {
								t.Errorf("%d requests run at once", now)
							}
							<-time.After(work)
						}))
					began := time.Now()
					var got responses
					got.send(h, visitor, atOnce, pictures)
					got.Wait()
					took := time.Since(began)
					if got.ok.Load() != pictures || took < row.took || took > row.took+2*work {
						t.Errorf("%d pictures in %s, want %d in %s", got.ok.Load(), took, pictures, row.took)
					}
				})
			})
		}
	}
}

// The requests of a flood that cannot wait are refused at once, and the others keep the rate.
func TestFloodIsRefused(t *testing.T) {
	const requests = 3000
	for name, row := range map[string]struct {
		bounds
		waiting int64
	}{
		"half of the places":  {bounds{ClientRate: 200, ClientBurst: 1}, maxWaitingRequests / 2},
		"few connections":     {bounds{ClientRate: 100, ClientBurst: 1, MaxConnections: 40}, 10},
		"the wait is limited": {bounds{ClientRate: 2, ClientBurst: 1}, 29},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, began := withLimits(row.bounds).Clients(hello()), time.Now()
			var got responses
			got.send(h, visitor, requests, requests)
			synctest.Wait()
			refused := got.tooMany.Load()
			got.Wait()
			took := time.Since(began).Round(time.Millisecond)
			if refused != requests-1-row.waiting || got.ok.Load() != 1+row.waiting ||
				took != time.Duration(row.waiting)*time.Second/time.Duration(row.ClientRate) {
				t.Errorf("%s: %d refused at once, and %d served in %s; want %d to wait", name, refused,
					got.ok.Load(), took, row.waiting)
			}
		})
	}
}

// Lasting floods from many addresses have a bounded number of waiting requests, and leave places.
func TestVisitorBesideFloods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withLimits(bounds{ClientRate: 20, ClientBurst: 1})
		ctx, stop := context.WithCancel(t.Context())
		o.Stop = ctx
		h := o.Clients(hello())
		var floods, got responses
		var sent int64
		for round := range 30 {
			for address := range 20 {
				floods.send(h, fmt.Sprint("198.51.100.", address), 30, 30)
				sent += 30
			}
			synctest.Wait()
			if waiting := sent - floods.ok.Load() - floods.tooMany.Load(); waiting > maxWaitingRequests {
				t.Errorf("%d requests wait", waiting)
			}
			if round == 10 {
				got.send(h, visitor, 6, 60)
			}
			<-time.After(time.Second / 4)
		}
		got.Wait()
		stop()
		floods.Wait()
		if got.ok.Load() != 60 || floods.tooMany.Load() == 0 {
			t.Errorf("the visitor got %d of 60 pictures, and the floods %d refusals", got.ok.Load(),
				floods.tooMany.Load())
		}
	})
}

// A visitor who leaves a gallery does not wait for its pictures on the next page.
func TestWaitingClientGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withLimits(bounds{ClientRate: 10, ClientBurst: 1, MaxConnections: 400})
		o.OnRefusal = func(kind Kind) { t.Errorf("a refusal of the kind %s", kind) }
		h, began := o.Clients(hello()), time.Now()
		get(h, "/", visitor)
		ctx, leave := context.WithCancel(t.Context())
		for range 100 {
			go func() {
				defer func() {
					if recover() != http.ErrAbortHandler {
						t.Error("the response is not aborted")
					}
				}()
				r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
				r.Header.Set("From", visitor)
				h.ServeHTTP(httptest.NewRecorder(), r)
			}()
		}
		synctest.Wait()
		leave()
		synctest.Wait()
		if got := get(h, "/", visitor); got.StatusCode != 200 || time.Since(began) > time.Second/10 {
			t.Errorf("the next page gets %d after %s", got.StatusCode, time.Since(began))
		}
	})
}

func TestWaitingRequestsEndAtAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withLimits(bounds{ClientRate: 1, ClientBurst: 1})
		ctx, stop := context.WithCancel(t.Context())
		o.Stop = ctx
		var got responses
		got.send(o.Clients(hello()), visitor, 10, 10)
		synctest.Wait()
		stop()
		synctest.Wait()
		if got.unavailable.Load() != 9 {
			t.Errorf("%d of 9 waiting requests got 503", got.unavailable.Load())
		}
	})
}

func TestRequestsOfAClientInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		proceed := make(chan struct{})
		h := withLimits(bounds{ClientRequests: 1}).Clients(http.HandlerFunc(
			func(http.ResponseWriter, *http.Request) { <-proceed }))
		go get(h, "/", visitor)
		synctest.Wait()
		began := time.Now()
		upload, w := httptest.NewRequest("PUT", "/", strings.NewReader("body")), httptest.NewRecorder()
		upload.Header.Set("From", visitor)
		if h.ServeHTTP(w, upload); w.Code != 429 || time.Since(began) != 0 {
			t.Errorf("an upload: status %d after %s", w.Code, time.Since(began))
		}
		if got := get(h, "/", visitor); got.StatusCode != 429 || got.Header.Get("Retry-After") != "1" ||
			time.Since(began) != maxClientWait {
			t.Errorf("a second request: status %d after %s, Retry-After %q", got.StatusCode,
				time.Since(began), got.Header.Get("Retry-After"))
		}
		close(proceed)
		if got := get(h, "/", visitor); got.StatusCode != 200 {
			t.Errorf("after the first has ended: status %d", got.StatusCode)
		}
	})
}
