package ipfs

import (
	"context"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// fetchWorkers is the number of blocks of any size that a fetch handles at the same time.
const fetchWorkers = 32

// fetchWindow decides how many blocks a fetch waits for. Beyond fetchWorkers it admits small ones,
// whose tickets bound the memory if they turn out large.
type fetchWindow struct {
	fetch     *countedFetch
	inspector Inspector // may be nil
	tickets   *readahead.Service
	sizes     readahead.SizeEstimator
	expected  atomic.Int64 // bytes of the running visits
}

// admit implements dags.Admit.
func (w *fetchWindow) admit(c cid.Cid, claimed uint64, running int) dags.Visit {
	expected := w.sizes.Estimate(claimed, readahead.WindowBytes/fetchWorkers)
	var ticket *readahead.Ticket
	if running >= fetchWorkers {
		if !w.fetch.missed.Load() || running >= readahead.WindowBlocks ||
			w.expected.Load()+expected > readahead.WindowBytes {
			return nil
		}
		if ticket = w.tickets.NewTicket(); ticket == nil {
			return nil
		}
	}
	w.expected.Add(expected)
	return func(ctx context.Context) ([]*ipld.Link, error) {
		defer w.expected.Add(-expected)
		if ticket != nil {
			defer ticket.Release()
		}
		links, size, err := inspect(w.inspector, c, func() ([]*ipld.Link, int, error) {
			return w.fetch.visit(ctx, c, ticket)
		})
		w.sizes.Observe(claimed, int64(size))
		return links, err
	}
}
