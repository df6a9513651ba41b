package files

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"syscall"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// maxListBytes bounds one list of blocks. A larger change sends several.
const maxListBytes = 64 << 20

// ServeHTTP stores the blocks of a list that a member sends to HoldPath. It reports success once
// they are on this peer's disk. They stay there until this peer holds the tree that needs them, or
// that tree is obsolete.
func (f *Files) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text := r.URL.Query().Get("base")
	id := strings.TrimLeft(text, "0123456789")
	base, err := strconv.ParseUint(strings.TrimSuffix(text, id), 10, 64)
	if err == nil {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(f.ctx, cancel)()
		err = f.system(id).accept(ctx, base, http.MaxBytesReader(nil, r.Body, maxListBytes))
	}
	switch {
	case errors.Is(err, syscall.ENOSPC):
		http.Error(w, err.Error(), http.StatusInsufficientStorage)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// accept stores and protects the blocks of a list.
func (s *fileSystem) accept(ctx context.Context, base uint64, list io.Reader) error {
	var cids, absent []cid.Cid
	var inline []blocks.Block
	for r := bufio.NewReader(list); ; {
		item, err := readHoldItem(r)
		if errors.Is(err, io.EOF) {
			break
		}
		var block blocks.Block
		if err == nil && item.inline {
			block, err = verifyItem(ctx, item)
		}
		if err != nil {
			return fmt.Errorf("read the list of blocks: %w", err)
		}
		cids = append(cids, item.cid)
		if item.inline {
			inline = append(inline, block)
		} else {
			absent = append(absent, item.cid)
		}
	}
	defer s.held.protectList(base, cids)()
	if err := s.blocks.PutMany(forStoring(ctx, inline...), inline); err != nil {
		return fmt.Errorf("store %d blocks: %w", len(inline), err)
	}
	if err := s.fetch(ctx, absent); err != nil {
		return err
	}
	if err := s.confirmCold(ctx, absent); err != nil {
		return err
	}
	if err := s.opts.Sync(ctx); err != nil {
		return fmt.Errorf("sync blocks: %w", err)
	}
	return nil
}

// verifyItem returns the block of an item, if its content matches its CID.
func verifyItem(ctx context.Context, item holdItem) (blocks.Block, error) {
	if !blockhash.Matches(ctx, item.cid, item.data) {
		return nil, fmt.Errorf("block %s: %w", item.cid, blockstore.ErrHashMismatch)
	}
	return blocks.NewBlockWithCid(item.data, item.cid)
}

// fetch fetches missing blocks from the other members.
func (s *fileSystem) fetch(ctx context.Context, cids []cid.Cid) error {
	source := s.blocks.members.NewSource()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(walkWorkers)
	for _, c := range cids {
		g.Go(func() error {
			if has, err := s.blocks.Has(ctx, c); has || err != nil {
				return err
			}
			ctx, release := exchange.WithPooledBuffer(ctx)
			defer release()
			block, _, err := source.Get(ctx, c)
			if err == nil && block == nil {
				err = errors.New("no member sends it")
			}
			if err == nil {
				err = s.blocks.Put(forStoring(ctx, block), block)
			}
			if err != nil {
				return fmt.Errorf("fetch block %s: %w", c, err)
			}
			return nil
		})
	}
	return g.Wait()
}
