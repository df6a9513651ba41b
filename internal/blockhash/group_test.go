package blockhash

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/multiformats/go-multihash"
)

func TestGroup(t *testing.T) {
	if !hasLanes() {
		t.Skip("without AVX-512 no worker waits")
	}
	t.Setenv("GODEBUG", "cpu.sha=off")
	const leaveAfter = batchTimeout / 5
	for _, c := range []struct {
		name                    string
		bytes                   int
		checking, leaving, busy int // workers
		wait                    time.Duration
	}{
		{"one worker", MinBytes, 1, 0, 0, 0},
		{"all workers wait", MinBytes, 5, 0, 0, 0},
		{"full lanes", MinBytes, 2 * Lanes, 0, 1, 0},
		{"small blocks", MinBytes - 1, 5, 0, 1, 0},
		{"a worker leaves", MinBytes, 5, 1, 0, leaveAfter},
		{"a worker stays busy", MinBytes, 5, 0, 1, batchTimeout},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var g Group
				var workers sync.WaitGroup
				for range c.busy {
					g.Join(t.Context())
				}
				for range c.leaving {
					_, leave := g.Join(t.Context())
					time.AfterFunc(leaveAfter, leave)
				}
				start, began := make(chan struct{}), time.Now()
				for i, data := range cut(noise(2*MinBytes), slices.Repeat([]int{c.bytes}, c.checking)...) {
					b, intact := blockOf(t, rawPrefix(multihash.SHA2_256, -1), data), i%3 != 1
					if !intact {
						b.Data = append([]byte{^data[0]}, data[1:]...)
					}
					ctx, leave := g.Join(t.Context())
					workers.Go(func() {
						defer leave()
						<-start
						got := Matches(ctx, b.Cid, b.Data)
						if waited := time.Since(began); got != intact || waited != c.wait {
							t.Errorf("block %d: got %t after %s, want %t after %s", i, got, waited, intact, c.wait)
						}
					})
				}
				close(start)
				workers.Wait()
			})
		})
	}
}
