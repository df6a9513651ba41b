package mirrors

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/spill"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// A batch waits for about blocksInFlight blocks of a usual size. One piece waits for at most
	// blocksPerPiece of them.
	blocksInFlight, blocksPerPiece, usualBlock = 128, 32, 256 << 10
	// spareBytes is how much a batch fetches beyond the claimed sizes before it postpones the rest.
	spareBytes = 8 << 20
	// growth multiplies the size of a piece that was larger than it claimed.
	growth = 8
)

// batchFetch fetches and measures the pieces of a batch.
type batchFetch struct {
	*batch
	pins     *ipfs.LocalPins
	denies   func(cid.Cid) bool
	searches *searchGroup
	budget   uint64
	bytes    atomic.Uint64
}

func (m *Mirrors) newBatchFetch(b *batch) *batchFetch {
	f := &batchFetch{batch: b, pins: m.peer.LocalPins(), denies: m.o.DeniesBlock,
		searches: m.newSearchGroup(b.Patience), budget: spareBytes}
	for _, p := range b.Pieces {
		f.budget += p.cost()
	}
	f.budget = min(f.budget, b.Room+costOf(b.Replace))
	return f
}

// run returns a result for each piece. It fails if this member is full.
func (f *batchFetch) run(ctx context.Context) ([]pieceResult, error) {
	// Near the limit fewer blocks are in flight, because they may all be larger than claimed.
	window := semaphore.NewWeighted(int64(min(max(f.Room/usualBlock/2, blocksPerPiece),
		blocksInFlight)))
	results := make([]pieceResult, len(f.Pieces))
	group, running := errgroup.WithContext(blocks.AsCopies(ctx))
	for i, p := range f.Pieces {
		weight := int64(min(max(p.cost()/usualBlock, 1), blocksPerPiece))
		if window.Acquire(running, weight) != nil {
			break
		}
		group.Go(func() (err error) {
			defer window.Release(weight)
			results[i], err = (&pieceFetch{batch: f, piece: p}).run(running)
			if results[i].Outcome == fetched {
				f.searches.noteFetched()
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return results, ctx.Err()
}

// pieceFetch is the ipfs.Inspector of one piece. It aborts the fetch at the claimed size.
type pieceFetch struct {
	batch *batchFetch
	piece *piece
	bytes atomic.Uint64
	// These two are set by the first block, before the others are visited.
	hasRoot, leaf bool

	mu   sync.Mutex
	late []lateBlock
}

// aborted ends the fetch of a piece with a result.
type aborted struct{ result pieceResult }

func (a aborted) Error() string { return string(a.result.Outcome) }

func (f *pieceFetch) run(ctx context.Context) (pieceResult, error) {
	p, node, get := f.piece, f.batch.pins, f.batch.searches.downloader(f.noteLate)
	if p.StoredOnly {
		get = withoutSearch(f.noteLate)
	}
	err := node.FetchOnto(node.BelowWith(ctx, get, p.Cid, p.Root, f.batch.Top), p.localPin(),
		ipfs.FetchOptions{Inspector: f, Watch: f.batch.searches.clock.check})
	abort, isAborted := errors.AsType[aborted](err)
	switch {
	case err == nil:
		return pieceResult{Outcome: fetched, Size: f.bytes.Load(), Leaf: f.leaf}, nil
	case isAborted:
		return abort.result, nil
	case spill.IsFull(err):
		return pieceResult{}, fault.With(http.StatusInsufficientStorage, err)
	case len(f.late) > 0 &&
		(errors.Is(err, ipfs.ErrNoProgress) || errors.As(err, new(*ipfs.MissingError))):
		r := pieceResult{Outcome: late, Late: f.late,
			Error: problemOf(fmt.Errorf("fetch %s: %w", f.late[0].Cid, ipfs.ErrNoProgress))}
		if f.hasRoot {
			r.Outcome = incomplete
		}
		return r, nil
	}
	return pieceResult{Outcome: unavailable, Error: problemOf(err)}, nil
}

func (f *pieceFetch) noteLate(b lateBlock) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.late) < blocksPerPiece {
		f.late = append(f.late, b)
	}
}

// BeforeBlock implements ipfs.Inspector. The first piece is never postponed, so that every batch
// makes progress.
func (f *pieceFetch) BeforeBlock(c cid.Cid) error {
	switch isDenied := f.batch.denies(c); {
	case isDenied && f.hasRoot:
		return aborted{pieceResult{Outcome: containsDenied}}
	case isDenied:
		return aborted{pieceResult{Outcome: denied}}
	case f.batch.bytes.Load() > f.batch.budget && f.piece != f.batch.Pieces[0]:
		return aborted{pieceResult{Outcome: postponed}}
	}
	return nil
}

// AfterBlock implements ipfs.Inspector.
func (f *pieceFetch) AfterBlock(size int, links []*ipld.Link) error {
	if size > 0 { // a late block has none
		f.batch.searches.clock.noteBlock()
	}
	f.batch.bytes.Add(uint64(size))
	bytes, allowed := f.bytes.Add(uint64(size)), f.piece.cost()
	if !f.hasRoot {
		f.hasRoot, f.leaf = true, f.piece.Direct || len(links) == 0
		if claimed := sumOf(size, links); claimed > allowed && !f.leaf {
			return aborted{pieceResult{Outcome: postponed, Size: claimed}}
		}
	} else if bytes > allowed {
		return aborted{pieceResult{Outcome: overran, Size: growth * min(bytes, maxSize)}}
	}
	return nil
}
