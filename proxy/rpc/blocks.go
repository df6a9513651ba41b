package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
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
	onlyLinks               bool          // other peers' cold leaves may be placeholders

	get    *link.Method[getArg, []byte]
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

// getArg is the argument of block/get between members. A member that ignores Use sends the block.
type getArg struct {
	Cid clusterapi.Cid `json:"arg"`
	Use string         `json:"use,omitempty"`
}

const (
	useRead  = "read"  // a cold block enters the cache of its holder
	useLinks = "links" // the reply for a cold leaf is leafReply and its size

	leafReply = "a cold leaf of "
)

// maxBlockRequests limits the blocks that are requested from other peers at a time.
const maxBlockRequests = 64

func newClusterBlocks(own blockstore.GCBlockstore, peers link.Members) *clusterBlocks {
	b := &clusterBlocks{GCBlockstore: own, peers: peers,
		requestSlots: make(chan struct{}, maxBlockRequests)}
	b.get = link.NewMethod[getArg, []byte](peers, "/node/api/v0/block/get?offline=true",
		link.CallTimeout, nil)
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
	arg := getArg{Cid: clusterapi.NewCid(c)}
	if b.onlyLinks {
		arg.Use = useLinks
	} else if ipfsblocks.CachesCold(ctx) {
		arg.Use = useRead
	}
	return callOthers(ctx, b, err, func(ctx context.Context, id peer.ID) (blocks.Block, error) {
		data, err := b.get.Call(ctx, id, arg)
		if err != nil {
			return nil, b.explain(ctx, id, c, err)
		}
		if blockhash.Matches(ctx, c, data) {
			return blocks.NewBlockWithCid(data, c)
		}
		if text, isLeaf := strings.CutPrefix(string(data), leafReply); isLeaf && b.onlyLinks {
			if size, err := strconv.ParseUint(text, 10, 31); err == nil {
				return coldread.Placeholder(c, int(size))
			}
		}
		return nil, fmt.Errorf("block %s of peer %s: %w", c, id, blockstore.ErrHashMismatch)
	})
}

// blocksForMembers serves the requests of Get. withAcks sets the status of an unreadable block.
func blocksForMembers(o Options, commands http.Handler) http.Handler {
	uses := func(use string) func(*http.Request) bool {
		return func(r *http.Request) bool { return r.URL.Query().Get("use") == use }
	}
	cold, whole := ipfs.ColdReads(o.Node), withAcks(commands)
	links := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, err := cid.Decode(r.URL.Query().Get("arg")); err == nil {
			if size, ok := cold.LeafSize(c); ok {
				_, _ = fmt.Fprint(w, leafReply, size) // fails only if the member has left
				return
			}
		}
		// The caller may be pin/verify, from which a cached copy must not hide a missing object.
		whole.ServeHTTP(w, r.WithContext(ipfsblocks.FromPlace(r.Context())))
	})
	return choose(uses(useLinks), links, withContextIf(o.ForReads, uses(useRead), whole))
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
