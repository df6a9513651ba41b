package prefetch

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"

	boxoexchange "github.com/ipfs/boxo/exchange"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/link"
)

const (
	// Path is where members announce the blocks of their uploads: a POST of CIDs in binary form.
	Path = "/ahead"
	// maxList bounds the bytes of one list.
	maxList = 1 << 20
	// fetchWorkers is the number of blocks in memory. Half of them arrive while the others are hashed.
	fetchWorkers = 2 * blockhash.Lanes
)

// Send makes a member fetch blocks, and returns once it has those that any member could send.
func (p *Prefetcher) Send(ctx context.Context, to peer.ID, cids []cid.Cid) error {
	for len(cids) > 0 {
		var list []byte
		for len(cids) > 0 && len(list) < maxList/2 {
			list, cids = append(list, cids[0].Bytes()...), cids[1:]
		}
		if _, err := link.Post(ctx, p.Transport, to, Path, list); err != nil {
			return err
		}
	}
	return nil
}

// ServeHTTP fetches the blocks that a member announces, and responds when no more arrive.
func (p *Prefetcher) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	cids, err := readList(http.MaxBytesReader(nil, r.Body, maxList))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if err := p.fetch(blocks.AsCopies(exchange.Bulk(r.Context())), cids); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func readList(body io.Reader) (cids []cid.Cid, err error) {
	list, err := io.ReadAll(body)
	if err != nil {
		return nil, fmt.Errorf("read the list of blocks: %w", err)
	}
	for len(list) > 0 {
		n, c, err := cid.CidFromBytes(list)
		if err != nil {
			return nil, fmt.Errorf("read the list of blocks: %w", err)
		}
		cids = append(cids, c)
		list = list[n:]
	}
	return cids, nil
}

// fetch stores the blocks as needed data, not as cache, since a pin will soon reference them.
func (p *Prefetcher) fetch(ctx context.Context, cids []cid.Cid) error {
	nearlyFull, err := p.NearlyFull()
	if err != nil {
		return fmt.Errorf("fetch blocks of an upload: %w", err)
	}
	if nearlyFull {
		return fmt.Errorf("fetch blocks of an upload: %w", blocks.ErrFull)
	}
	absent := make(chan cid.Cid, len(cids))
	for _, c := range cids {
		if here, err := p.Blocks.Has(ctx, c); !here || err != nil {
			absent <- c
		}
	}
	close(absent)
	members := p.Members.NewSession(ctx)
	var workers sync.WaitGroup
	var hashing blockhash.Group
	for range min(fetchWorkers, len(absent)) {
		ctx, leave := hashing.Join(ctx)
		workers.Go(func() {
			defer leave()
			for c := range absent {
				if ctx.Err() == nil {
					p.copyBlock(ctx, members, c)
				}
			}
		})
	}
	workers.Wait()
	return nil
}

// copyBlock stores a block from a member. It ignores a failure, because the fetch of the pin gets
// a missing block, or reports why it cannot.
func (p *Prefetcher) copyBlock(ctx context.Context, members boxoexchange.Fetcher, c cid.Cid) {
	ctx, release := exchange.WithPooledBuffer(ctx)
	defer release()
	if block, err := members.GetBlock(ctx, c); err == nil {
		_ = p.Blocks.Put(ctx, block)
	}
}
