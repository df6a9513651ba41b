package limits

import (
	"context"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// On a full gateway, a client that holds many slots waits longer for its refusal than a new one.
func TestGreedyClientsWaitLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const greedy, modest = "192.0.2.1", "192.0.2.2"
		o := places(50)
		h := newLimiter(o, 100*time.Hour, stuck(make(chan struct{}, o.MaxConcurrentRequests)))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		send := func(client string) *sync.WaitGroup {
			running := new(sync.WaitGroup)
			for range o.MaxConcurrentRequests {
				r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
				r.Header.Set("From", client)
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
