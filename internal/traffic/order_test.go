package traffic

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const blockSize = 1 << 20

// reader is the client of a response. It needs some time for each write.
type reader struct {
	*httptest.ResponseRecorder
	pause time.Duration
}

func (r reader) Write(b []byte) (int, error) {
	time.Sleep(r.pause)
	return len(b), nil
}

// getBlock sends a raw block, and reports whether it has finished before a timeout.
func getBlock(ctx context.Context, m *Meter, client int, timeout, pause time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	w := &Response{ResponseWriter: reader{httptest.NewRecorder(), pause},
		Flow:    m.Begin(Recipient{Client: clientNumber(client)}),
		Request: (&http.Request{Method: http.MethodGet}).WithContext(ctx)}
	w.Header().Set("Content-Type", blockType)
	w.Header().Set("Content-Length", strconv.Itoa(blockSize))
	piece := make([]byte, 32<<10)
	for range blockSize / len(piece) {
		if _, err := w.Write(piece); err != nil {
			return false
		}
	}
	return true
}

// Nodes repeat their requests as kubo does. Nearly all of their share ends in whole blocks, and
// other transfers keep theirs.
func TestBlocksFinishBeforeTheirTimeout(t *testing.T) {
	const seconds = 120
	for name, c := range map[string]struct {
		rate, nodes, requests, downloads int
		share                            float64 // of the blocks
	}{
		"two nodes":        {rate, 2, 16, 0, 1},
		"many nodes":       {rate, 40, 1, 0, 1},
		"a low rate":       {rate / 10, 1, 16, 0, 1},
		"beside downloads": {rate, 2, 16, 6, 0.25},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := open(t, newOptions(t, Limits{Rate: uint64(c.rate)}))
				var finished, downloaded atomic.Int64
				for i := range c.downloads {
					download(t, m, clientNumber(1000+i), 1e9, &downloaded)
				}
				ctx, cancel := context.WithTimeout(t.Context(), seconds*time.Second)
				defer cancel()
				var nodes sync.WaitGroup
				for i := range c.nodes * c.requests {
					nodes.Go(func() {
						for ctx.Err() == nil {
							if getBlock(ctx, m, i%c.nodes, blockTimeout, 0) {
								finished.Add(blockSize)
							}
						}
					})
				}
				nodes.Wait()
				all := float64(seconds * c.rate)
				wantAbout(t, "whole blocks", finished.Load(), 0.75*c.share*all, 1.05*c.share*all)
				wantAbout(t, "downloads", downloaded.Load(), 0.95*(1-c.share)*all, all)
			})
		})
	}
}

// Neither a stalled client nor a greedy one delays a block by more than one of theirs. The blocks
// of the greedy one finish in order, and also after kubo would have given up.
func TestOrderOfBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Rate: rate}))
		var clients sync.WaitGroup
		defer clients.Wait()
		clients.Go(func() { getBlock(t.Context(), m, 0, time.Second, time.Minute) })
		began := time.Now()
		for i := range 40 {
			synctest.Wait()
			clients.Go(func() {
				if !getBlock(t.Context(), m, 1, time.Minute, 0) {
					t.Errorf("block %d has not finished", i)
				} else if i < 20 {
					wantAbout(t, "seconds", int(time.Since(began).Seconds()), float64(i+1), float64(i+3))
				}
			})
		}
		time.Sleep(5 * time.Second)
		if !getBlock(t.Context(), m, 2, 4*time.Second, 0) {
			t.Error("the block of a modest client has not finished")
		}
	})
}
