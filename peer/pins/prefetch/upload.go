package prefetch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/link"
)

const (
	// minAnnounceBytes is the upload size at which announcements begin. Smaller uploads finish too
	// soon to gain.
	minAnnounceBytes = 8 << 20
	// maxQueuedLists bounds the block lists queued for one peer. Excess lists are dropped.
	maxQueuedLists = 1024
	// maxJoinedBytes is the size in bytes from which no further queued lists are appended to a list.
	maxJoinedBytes = 8 << 10
	// retryPause is the pause after a peer has failed or refused a list.
	retryPause = time.Second
	// lastBlocks is the number of small blocks that an upload remembers. Its root is among the last.
	lastBlocks = 4
)

// Upload announces the blocks of one request to their future holders. Its methods may be called
// from any goroutine.
type Upload struct {
	o             Options
	chooseHolders func(context.Context) ([]peer.ID, error)
	ctx           context.Context // ends with the upload
	cancel        context.CancelFunc
	running       sync.WaitGroup

	mu      sync.Mutex
	stored  int // bytes
	holders map[peer.ID]chan []byte
	// pending lists the blocks that are stored while the holders are being chosen.
	pending     []byte
	smallBlocks []blocks.Block // the latest small blocks, oldest first
}

// Begin begins the announcements of an upload. Once that has proved large, chooseHolders selects
// the other peers that fetch its blocks. The caller must call End.
func (p *Prefetcher) Begin(ctx context.Context,
	chooseHolders func(context.Context) ([]peer.ID, error)) *Upload {
	u := &Upload{o: p.Options, chooseHolders: chooseHolders}
	u.ctx, u.cancel = context.WithCancel(ctx)
	return u
}

// End cancels the announcements and waits for them. It may be called twice.
func (u *Upload) End() {
	u.mu.Lock() // no goroutine starts after this
	u.cancel()
	u.mu.Unlock()
	u.running.Wait()
}

// Holders returns the peers to which the upload is announced, so that its pin can prefer them.
func (u *Upload) Holders() []peer.ID {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Collect(maps.Keys(u.holders))
}

// Offer sends the root of the upload to its holders, or to all members if there are none. Most
// uploads have no other block. It does nothing if the upload has not just stored that root.
func (u *Upload) Offer(root cid.Cid, holders []peer.ID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if i := slices.IndexFunc(u.smallBlocks,
		func(b blocks.Block) bool { return b.Cid() == root }); i >= 0 {
		u.o.Offer(u.smallBlocks[i], holders)
		u.smallBlocks = slices.Delete(u.smallBlocks, i, i+1)
	}
}

// NoteStored announces blocks that were stored. It never waits for another peer.
func (u *Upload) NoteStored(fresh []blocks.Block) {
	size := 0
	list := make([]byte, 0, 40*len(fresh))
	for _, b := range fresh {
		size += len(b.RawData())
		list = append(list, b.Cid().Bytes()...)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, b := range fresh {
		if len(b.RawData()) <= exchange.MaxOffer {
			u.smallBlocks = append(u.smallBlocks[max(0, len(u.smallBlocks)+1-lastBlocks):], b)
		}
	}
	if u.stored < minAnnounceBytes && u.stored+size >= minAnnounceBytes && u.ctx.Err() == nil {
		u.start(u.choose)
	}
	if u.stored >= minAnnounceBytes && u.holders == nil && len(u.pending) < maxJoinedBytes {
		u.pending = append(u.pending, list...)
	}
	u.stored += size
	u.queue(list)
}

// queue passes a list of blocks to the announcements of all holders. The caller holds u.mu.
func (u *Upload) queue(list []byte) {
	for _, lists := range u.holders {
		select {
		case lists <- list:
		default:
		}
	}
}

// start runs f alongside the upload, which continues if f fails.
func (u *Upload) start(f func() error) {
	u.running.Go(func() { _ = request.Run(u.ctx, f) })
}

// choose picks the holders and starts announcing. If there are none, the pin picks its own later.
func (u *Upload) choose() error {
	chosen, err := u.chooseHolders(u.ctx)
	if err != nil {
		return err
	}
	holders := make(map[peer.ID]chan []byte, len(chosen))
	for _, id := range chosen {
		lists := make(chan []byte, maxQueuedLists)
		holders[id] = lists
		u.start(func() error { return u.announce(id, lists) })
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.holders = holders
	if len(u.pending) > 0 {
		u.queue(u.pending)
	}
	return nil
}

// announce sends block lists to one peer, waiting until it has fetched one before sending the next.
// It joins the lists that were queued meanwhile, so that a peer that lags fetches without pauses.
func (u *Upload) announce(id peer.ID, lists <-chan []byte) error {
	for {
		select {
		case list := <-lists:
			list = slices.Clip(list) // other peers get the same list
			for len(lists) > 0 && len(list) < maxJoinedBytes {
				list = append(list, <-lists...)
			}
			_, err := link.Post(u.ctx, u.o.Transport, id, Path, list)
			if err != nil { // the holder fetches these blocks after the commit
				syncs.Sleep(u.ctx, retryPause)
			}
		case <-u.ctx.Done():
			return u.ctx.Err()
		}
	}
}
