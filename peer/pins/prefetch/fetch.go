package prefetch

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

const (
	// Path is where members announce the blocks of their uploads: a POST of CIDs in binary form.
	Path = "/ahead"
	// maxList bounds the bytes of one list.
	maxList = 1 << 20
)

// ServeHTTP fetches the blocks that a member announces, and responds when no more arrive.
func (p *Prefetcher) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	cids, err := readList(http.MaxBytesReader(w, r.Body, maxList))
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
	crowded, err := p.NearlyFull()
	if err != nil {
		return fmt.Errorf("fetch blocks of an upload: %w", err)
	}
	if crowded {
		return fmt.Errorf("fetch blocks of an upload: %w", blocks.ErrFull)
	}
	absent := slices.DeleteFunc(cids, func(c cid.Cid) bool {
		here, err := p.Blocks.Has(ctx, c)
		return here && err == nil
	})
	found, err := p.Members.NewSession(ctx).GetBlocks(ctx, absent)
	if err != nil {
		return fmt.Errorf("fetch blocks of an upload: %w", err)
	}
	for range found { // they are stored already
	}
	return nil
}
