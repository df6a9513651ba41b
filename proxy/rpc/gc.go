package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// collectAll serves repo/gc for the cluster, through kubo's handler next. It collects garbage on
// one peer at a time, so that only one is busy, and merges their output. If a peer fails, the
// others still collect, and the error comes at the end.
func collectAll(peers link.Members, next http.Handler) http.Handler {
	return withAcks(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		query.Del(cmds.EncShort)
		query.Set(cmds.EncLong, cmds.JSON)
		c := collection{peers: peers, request: withQuery(r, query)}
		next.ServeHTTP(w, withRun(r, c.run))
	}))
}

// collection is a garbage collection on all peers.
type collection struct {
	peers   link.Members
	request *http.Request // for each peer
}

// run implements the command.
func (c collection) run(req *cmds.Request, res cmds.ResponseEmitter, _ cmds.Environment) error {
	ctx := c.request.Context()
	ids, err := member.All(ctx, c.peers)
	if err != nil {
		return NoteFailure(ctx, fault.With(http.StatusServiceUnavailable, err))
	}
	seed := maphash.MakeSeed()
	seen := make(map[uint64]bool) // peers remove the same blocks
	emit := func(result corecommands.GcResult) {
		if hash := maphash.Comparable(seed, result); !seen[hash] {
			seen[hash] = true
			_ = res.Emit(&result) // fails if the client is gone
		}
	}
	var errs []error
	for i := 0; i < len(ids) && ctx.Err() == nil; i++ {
		if err := c.runOn(ids[i], emit); err != nil {
			err = fmt.Errorf("collect garbage of peer %s: %w", ids[i], err)
			errs = append(errs, err)
			if stream, _ := req.Options["stream-errors"].(bool); stream {
				emit(corecommands.GcResult{Error: err.Error()})
			}
		}
	}
	if len(errs) == len(ids) && fault.Status(errs[0]) == http.StatusServiceUnavailable {
		_ = NoteFailure(ctx, errs[0]) // sets the status
	}
	return joinTexts(errs)
}

// runOn collects garbage on one peer, and calls emit with each of its results.
func (c collection) runOn(id peer.ID, emit func(corecommands.GcResult)) error {
	req := c.request.Clone(c.request.Context())
	req.RequestURI = ""
	req.URL.Scheme = "http"
	req.URL.Host = id.String()
	req.Header.Set(member.Header, id.String())
	req.Body = http.NoBody
	req.ContentLength = 0
	resp, err := c.peers.Transport().RoundTrip(req)
	if err != nil {
		return fmt.Errorf("%w: %w", link.ErrUnreachable, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fault.KuboOf(resp)
	}
	for results := json.NewDecoder(resp.Body); ; {
		var result corecommands.GcResult
		if err := results.Decode(&result); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return fmt.Errorf("it did not finish: %w", err)
		}
		emit(result)
	}
	if late := resp.Trailer.Get(fault.StreamError); late != "" {
		return errors.New(late)
	}
	return nil
}

// Collector collects the garbage of a peer.
type Collector interface {
	// DropUnwanted removes the local pins that the current pinset does not assign to this peer.
	DropUnwanted(ctx context.Context) error
	// Collect removes the blocks that nothing needs, and calls removed for each.
	Collect(ctx context.Context, removed func(cid.Cid) error) error
	// NoteRemoval is called after a command has removed a block outside of a collection.
	NoteRemoval()
}

// errStreamed is the last error of a collection with stream-errors, as in kubo.
var errStreamed = errors.New("encountered errors during gc run")

// collectLocal serves repo/gc for this peer's node, through kubo's handler next.
func collectLocal(c Collector, next http.Handler) http.Handler {
	return withAcks(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		run := func(req *cmds.Request, res cmds.ResponseEmitter, _ cmds.Environment) error {
			ctx := req.Context
			if err := c.DropUnwanted(ctx); err != nil {
				return NoteFailure(ctx, err)
			}
			silent, _ := req.Options["silent"].(bool)
			stream, _ := req.Options["stream-errors"].(bool)
			err := c.Collect(ctx, func(removed cid.Cid) error {
				if silent && !stream { // as in kubo, where the client leaves out the rest
					return nil
				}
				return res.Emit(&corecommands.GcResult{Key: removed})
			})
			if err != nil && stream && res.Emit(&corecommands.GcResult{Error: err.Error()}) == nil {
				return errStreamed
			}
			return NoteFailure(ctx, err)
		}
		next.ServeHTTP(w, withRun(r, run))
	}))
}

// removesBlocks reports whether a request is block/rm. Its lookup of a block must not count as a
// use, which would keep the block.
func removesBlocks(r *http.Request) bool { return commandOf(r) == "block/rm" }

// removingStore is a blockstore that reports the removal of blocks.
type removingStore struct {
	blockstore.GCBlockstore
	removed func()
}

// DeleteBlock implements blockstore.Blockstore.
func (s removingStore) DeleteBlock(ctx context.Context, c cid.Cid) error {
	defer s.removed()
	return s.GCBlockstore.DeleteBlock(ctx, c)
}
