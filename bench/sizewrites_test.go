package bench

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

const (
	// writeEvery is the interval between writes through one peer. A write begins even if the earlier
	// ones still wait, so that a stall counts by its length.
	writeEvery = 40 * time.Millisecond
	// leastWrites is the number of writes through each peer for a percentile.
	leastWrites = 500
	// mostWaiting bounds the writes that wait at the same time.
	mostWaiting = 512
)

// measureWrites adds files of 4 KiB, without a collection and then during collections. These are
// repeated until enough writes have begun during one.
func (f *filledStore) measureWrites() {
	urls := f.writeURLs()
	quiet, during := make([][]time.Duration, len(urls)), make([][]time.Duration, len(urls))
	f.addGarbage()
	f.writeDuring(urls, quiet, func() error {
		time.Sleep(leastWrites * writeEvery)
		return nil
	})
	f.writeDuring(urls, during, func() (err error) {
		for began := time.Now(); err == nil && time.Since(began) < leastWrites*writeEvery; {
			_, err = f.collect()
		}
		return err
	})
	for i, through := range []string{"the collecting peer", "another peer"}[:len(urls)] {
		what := "add through " + through + ", p99 ms: "
		f.note(what+"without a collection", "%.1f", quantile(quiet[i], 0.99))
		f.note(what+"during one", "%.1f", quantile(during[i], 0.99))
	}
}

// writeDuring fills latencies with the sorted times of the writes that begin during work, by URL.
func (f *filledStore) writeDuring(urls []string, latencies [][]time.Duration, work func() error) {
	var (
		g  errgroup.Group
		mu sync.Mutex
	)
	g.SetLimit(mostWaiting)
	ended := make(chan struct{})
	g.Go(func() error { defer close(ended); return work() })
	tick := time.NewTicker(writeEvery / time.Duration(len(urls)))
	defer tick.Stop()
	for n, working := 0, true; working; n++ {
		select {
		case <-ended:
			working = false
		case <-tick.C:
			g.TryGo(func() error {
				i, began := n%len(urls), time.Now()
				_, err := f.add(urls[i], bytes.NewReader(testkit.RandomBytes(4<<10)), "cid-version=1")
				mu.Lock()
				defer mu.Unlock()
				latencies[i] = append(latencies[i], time.Since(began))
				return err
			})
		}
	}
	if err := g.Wait(); err != nil {
		f.b.Fatal(err)
	}
	for _, some := range latencies {
		slices.Sort(some)
	}
}
