package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/syncs"
	ipfsblocks "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// clusterBlocks is a blockstore with the blocks of all peers. It reads a missing block from all
// other peers in parallel. Commands that write must not use it, because they would skip blocks that
// only another peer has.
//
// It does not use the block exchange, which carries no blocks above 4 MiB and names no unreachable
// peers.
type clusterBlocks struct {
	blockstore.GCBlockstore // this node's
	peers                   link.Members
	requestSlots            chan struct{} // semaphore: one token per block being requested
	allowPlaceholders       bool          // see usePlaceholders

	get, getAndCache, getPlaceholder *link.Method[blockArg, []byte]

	remove *link.Method[blockArg, removeReply]
	has    *link.Method[[]byte, []byte] // one CID per line; the reply has 1 or 0 for each
}

// removeReply is the output of block/rm.
type removeReply struct {
	Error string `json:"Error"`
}

// blockArg is the argument of a command about a block.
type blockArg struct {
	Cid clusterapi.Cid `json:"arg"`
}

// The options of block/get between members. A member that ignores them sends the block.
const (
	cacheOption       = "cache"       // a cold block enters the cache of its holder
	placeholderOption = "placeholder" // the reply for a cold leaf may be its placeholder
)

// maxBlockRequests limits the blocks that are requested from other peers at a time.
const maxBlockRequests = 64

func newClusterBlocks(own blockstore.GCBlockstore, peers link.Members) *clusterBlocks {
	b := &clusterBlocks{GCBlockstore: own, peers: peers,
		requestSlots: make(chan struct{}, maxBlockRequests)}
	getWith := func(options string) *link.Method[blockArg, []byte] {
		return link.NewMethod[blockArg, []byte](peers, "/node/api/v0/block/get?offline=true"+options,
			link.CallTimeout, nil)
	}
	b.get = getWith("")
	b.getAndCache = getWith("&" + cacheOption + "=true")
	b.getPlaceholder = getWith("&" + placeholderOption + "=true")
	b.remove = link.NewMethod[blockArg, removeReply](peers,
		"/node/api/v0/block/rm?force=true", link.CallTimeout, nil) // no error without the block
	b.has = link.NewMethod(peers, "/node/has", link.CallTimeout, b.handleHas)
	return b
}

// Get returns a block that any peer has.
func (b *clusterBlocks) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	block, err := b.GCBlockstore.Get(ctx, c)
	if !ipld.IsNotFound(err) {
		return block, err
	}
	get := b.get
	if b.allowPlaceholders {
		get = b.getPlaceholder
	} else if ipfsblocks.CachesCold(ctx) {
		get = b.getAndCache
	}
	return callOthers(ctx, b, err, func(ctx context.Context, id peer.ID) (blocks.Block, error) {
		data, err := get.Call(ctx, id, blockArg{clusterapi.NewCid(c)})
		if err != nil {
			return nil, b.explain(ctx, id, c, err)
		}
		if blockhash.Matches(ctx, c, data) {
			return blocks.NewBlockWithCid(data, c)
		}
		if placeholder := coldread.AsPlaceholder(c, data); placeholder != nil && b.allowPlaceholders {
			return placeholder, nil
		}
		return nil, fmt.Errorf("block %s of peer %s: %w", c, id, blockstore.ErrHashMismatch)
	})
}

// explain returns a packs.ErrCannotRead if a peer has a block that it has failed to send. Kubo's
// errors have no codes.
func (b *clusterBlocks) explain(ctx context.Context, id peer.ID, c cid.Cid, failure error) error {
	remote, ok := errors.AsType[*link.RemoteError](failure)
	if !ok || remote.Status != http.StatusServiceUnavailable {
		return failure
	}
	if absent, err := b.missingOn(ctx, id, []cid.Cid{c}); err != nil || len(absent) > 0 {
		return failure
	}
	return fmt.Errorf("%w%.0w", failure, packs.ErrCannotRead)
}

// GetSize returns the size of a block that any peer has.
func (b *clusterBlocks) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	size, err := b.GCBlockstore.GetSize(ctx, c)
	if !ipld.IsNotFound(err) {
		return size, err
	}
	block, err := b.Get(ctx, c)
	if err != nil {
		return -1, err
	}
	return len(block.RawData()), nil
}

// Has reports whether any peer has the block.
func (b *clusterBlocks) Has(ctx context.Context, c cid.Cid) (bool, error) {
	here, err := b.GCBlockstore.Has(ctx, c)
	if here || err != nil {
		return here, err
	}
	_, err = callOthers(ctx, b, errNoBlock, func(ctx context.Context, id peer.ID) (bool, error) {
		absent, err := b.missingOn(ctx, id, []cid.Cid{c})
		if err != nil {
			return false, err
		}
		if len(absent) > 0 {
			return false, errNoBlock
		}
		return true, nil
	})
	if errors.Is(err, errNoBlock) {
		return false, nil
	}
	return err == nil, err
}

// missingOn returns the blocks of a batch that a peer is missing.
func (b *clusterBlocks) missingOn(ctx context.Context, id peer.ID,
	batch []cid.Cid) (absent []cid.Cid, err error) {
	if len(batch) == 0 {
		return nil, nil
	}
	var lines []byte
	for _, c := range batch {
		lines = fmt.Appendln(lines, c)
	}
	marks, err := b.has.Call(ctx, id, lines)
	if err != nil {
		return nil, err
	}
	if len(marks) != len(batch) {
		return nil, fmt.Errorf("peer %s answers for %d of %d blocks", id, len(marks), len(batch))
	}
	for i, mark := range marks {
		if mark != '1' {
			absent = append(absent, batch[i])
		}
	}
	return absent, nil
}

// handleHas answers missingOn. The caller only reads, so the question delays no removal.
func (b *clusterBlocks) handleHas(ctx context.Context, lines []byte) (marks []byte, err error) {
	ctx = ipfsblocks.CacheOnly(ctx)
	for text := range strings.FieldsSeq(string(lines)) {
		has := false
		c, err := cid.Decode(text)
		if err == nil {
			has, err = b.GCBlockstore.Has(ctx, c)
		}
		if err != nil {
			return nil, fmt.Errorf("look for block %s: %w", text, err)
		}
		mark := byte('0')
		if has {
			mark = '1'
		}
		marks = append(marks, mark)
	}
	return marks, nil
}

// errNoBlock means that a peer does not have a block.
var errNoBlock = errors.New("the block is not on this peer")

// callOthers calls f for all other peers in parallel and returns the first success. If there is
// none, it returns absent, and reports unreachable peers as missing. A block that a peer cannot
// read is not absent.
func callOthers[T any](ctx context.Context, b *clusterBlocks, absent error,
	f func(context.Context, peer.ID) (T, error)) (T, error) {
	var none T
	others, err := member.Others(ctx, b.peers)
	if err != nil {
		return none, err
	}
	if err := syncs.Send(ctx, b.requestSlots, struct{}{}); err != nil {
		return none, err
	}
	defer func() { <-b.requestSlots }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan T, len(others))
	errs := syncs.Parallel(others, func(id peer.ID) error {
		reply, err := f(ctx, id)
		switch {
		case err == nil:
			found <- reply
			cancel() // the other requests
		case ctx.Err() == nil && errors.Is(err, link.ErrUnreachable):
			member.ReportMissing(ctx, id)
		case errors.Is(err, packs.ErrCannotRead):
			return fault.With(http.StatusServiceUnavailable, err)
		}
		return nil
	})
	if len(found) > 0 {
		return <-found, nil
	}
	return none, cmp.Or(ctx.Err(), NoteFailure(ctx, cmp.Or(errs...)), absent)
}

// DeleteBlock removes the block from every peer. Each peer refuses if the pinset needs the block.
func (b *clusterBlocks) DeleteBlock(ctx context.Context, c cid.Cid) error {
	replies, err := b.remove.CallAll(ctx, blockArg{clusterapi.NewCid(c)})
	errs := []error{err}
	for _, a := range replies {
		if a.Err != nil {
			errs = append(errs, fmt.Errorf("a peer may still have the block: %w", a.Err))
		} else if a.Value.Error != "" {
			errs = append(errs, errors.New(a.Value.Error))
		}
	}
	return joinTexts(errs)
}

// joinTexts joins errors in one line, without duplicates.
func joinTexts(errs []error) error {
	var texts []string
	for _, err := range errs {
		if err != nil && !slices.Contains(texts, err.Error()) {
			texts = append(texts, err.Error())
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return errors.New(strings.Join(texts, "; "))
}

// GCLock does nothing, because each peer takes its own lock for its own blocks. Holding one peer's
// lock while waiting for another's could deadlock.
func (*clusterBlocks) GCLock(context.Context) blockstore.Unlocker { return unlocked{} }

type unlocked struct{}

// Unlock implements blockstore.Unlocker.
func (unlocked) Unlock(context.Context) {}
