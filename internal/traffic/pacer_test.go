package traffic

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const rate = 1000_000

func clientNumber(n int) Client {
	return Client{Addr: netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})}
}

// download keeps taking pieces until the test ends, and adds them to a counter.
func download(t *testing.T, m *Meter, c Client, size int64, sent *atomic.Int64) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		f := m.Begin(Recipient{Client: c})
		for f.Expect(size); t.Context().Err() == nil; {
			if piece := m.Piece(); f.Take(t.Context(), piece) == nil {
				sent.Add(int64(piece))
			}
		}
	})
}

func TestClientsShareTheRateEqually(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Rate: rate}))
		time.Sleep(time.Hour) // saves up nothing but the burst
		var modest, greedy atomic.Int64
		download(t, m, Client{Peer: "node"}, 1e9, &modest)
		for range 50 {
			download(t, m, clientNumber(1), 1e9, &greedy)
		}
		time.Sleep(20 * time.Second)
		wantAbout(t, "all", modest.Load()+greedy.Load(), 20*rate, 20.3*rate)
		modest.Store(0) // the first pieces were larger, before the crowd had formed
		time.Sleep(20 * time.Second)
		wantAbout(t, "one transfer beside fifty", modest.Load(), 9.9*rate, 10.3*rate)
	})
}

func TestPageLoadsBesideDownloads(t *testing.T) {
	for name, c := range map[string]struct {
		downloads, clients int
		size               int64
		after              time.Duration
	}{
		"one":                {1, 1, 1e9, time.Second},
		"many of its client": {200, 1, 1e9, time.Second},
		"many clients":       {200, 200, 1e9, time.Second},
		"of unknown sizes":   {20, 20, 0, 12 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := open(t, newOptions(t, Limits{Rate: rate}))
				var sent atomic.Int64
				for i := range c.downloads {
					download(t, m, clientNumber(i%c.clients), c.size, &sent)
				}
				time.Sleep(c.after)
				began, before := time.Now(), sent.Load()
				page := m.Begin(Recipient{Client: clientNumber(0)})
				if err := page.Take(t.Context(), rate/2); err != nil {
					t.Fatal(err)
				}
				wantAbout(t, "milliseconds", time.Since(began).Milliseconds(), 900, 1100)
				wantAbout(t, "downloads meanwhile", sent.Load()-before, 0.4*rate, 0.6*rate)
			})
		})
	}
}

// Beside thirty downloads, no picture of a gallery is silent for as long as a balancer waits.
func TestNoTransferIsSilentForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Rate: rate}))
		var sent [130]atomic.Int64
		for i := range sent {
			download(t, m, clientNumber(min(i, 30)), 1e9, &sent[i])
		}
		for range 3 {
			time.Sleep(30 * time.Second)
			for i := range sent {
				if sent[i].Swap(0) == 0 {
					t.Fatalf("transfer %d got nothing for half a minute", i)
				}
			}
		}
	})
}

func TestWaitEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Rate: 1000}))
		f := m.Begin(Recipient{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := f.Take(ctx, 1e9); !errors.Is(err, context.DeadlineExceeded) || !m.pacer.isEmpty() {
			t.Errorf("after a timeout: %v", err)
		}
		time.AfterFunc(time.Minute, func() { m.Set(Limits{}) })
		began := time.Now()
		if err := f.Take(t.Context(), 1e9); err != nil || time.Since(began) != time.Minute {
			t.Errorf("after the rate was removed: %v, %s", err, time.Since(began))
		}
	})
}
