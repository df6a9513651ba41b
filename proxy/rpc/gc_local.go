package rpc

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"
)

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
		out := &batchingWriter{ResponseWriter: w, buffer: bufio.NewWriter(w)}
		next.ServeHTTP(out, withRun(r, run))
		_ = out.buffer.Flush() // the client is gone if this fails
	}))
}

// batchingWriter sends the CIDs of a collection together. Kubo's handler flushes after each, which
// costs more than the removal of its block. The last few may wait until the collection has ended.
type batchingWriter struct {
	http.ResponseWriter
	buffer *bufio.Writer
	last   time.Time
}

// Write implements http.ResponseWriter.
func (w *batchingWriter) Write(p []byte) (int, error) { return w.buffer.Write(p) }

// Flush implements http.Flusher.
func (w *batchingWriter) Flush() {
	if time.Since(w.last) > 100*time.Millisecond {
		w.last = time.Now()
		_ = w.buffer.Flush()                                     // the next write fails too
		_ = http.NewResponseController(w.ResponseWriter).Flush() // the client is gone if this fails
	}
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
func (b removingStore) DeleteBlock(ctx context.Context, c cid.Cid) error {
	defer b.removed()
	return b.GCBlockstore.DeleteBlock(ctx, c)
}
