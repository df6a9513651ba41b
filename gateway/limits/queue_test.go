package limits

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// On a full gateway, a client that holds many slots waits longer for its refusal than a new one.
func TestGreedyClientsWaitLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const greedy, modest = "192.0.2.1", "192.0.2.2"
		o := WorkOptions{Concurrent: 50,
			Client: func(r *http.Request) netip.Addr { return netip.MustParseAddr(r.RemoteAddr) }}
		h := newWork(o, 100*time.Hour, stuck(make(chan struct{}, o.Concurrent)))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		send := func(client string) *sync.WaitGroup {
			running := new(sync.WaitGroup)
			for range o.Concurrent {
				r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
				r.RemoteAddr = client
				running.Go(func() { h.ServeHTTP(httptest.NewRecorder(), r) })
			}
			return running
		}
		send(greedy)
		synctest.Wait()
		for client, want := range map[string]time.Duration{greedy: maxQueueTime, modest: queueTime} {
			began := time.Now()
			send(client).Wait()
			if took := time.Since(began); took < want/2 || took > want {
				t.Errorf("the last refusal for %s came after %s, want nearly %s", client, took, want)
			}
		}
	})
}
