package rpc

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/localread"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// exportLeaf is the size of the largest usual leaf. A larger block gets its own memory.
const exportLeaf = 1 << 20

// errExported stops kubo's export after all blocks have been sent.
var errExported = errors.New("the export is complete")

// withPlainWalk makes dag/export take only the root from kubo's walk, which allocates four times
// the size of each block. That walk is blocked meanwhile, and takes over after a failure.
func withPlainWalk(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		res = sendDirectly(req, res)
		if req.Options["local-only"] == true || optionsOf(req.Context).denylists != nil {
			return run(req, res, env)
		}
		_, from, err := blocksOf(req, env)
		if err != nil {
			return err
		}
		if err := run(req, exportEmitter{res, from}, env); !errors.Is(err, errExported) {
			return err
		}
		return nil
	}
}

type exportEmitter struct {
	cmds.ResponseEmitter
	from commandBlocks
}

// Emit implements cmds.ResponseEmitter.
func (e exportEmitter) Emit(value any) error {
	original, ok := value.(io.Reader)
	if !ok {
		return e.ResponseEmitter.Emit(value)
	}
	stream := &carStream{Reader: original, from: e.from}
	if err := e.ResponseEmitter.Emit(stream); err != nil || !stream.complete {
		return err
	}
	return errExported
}

// carStream is kubo's CAR. WriteTo produces the same bytes with go-car's writer of single blocks.
type carStream struct {
	io.Reader
	from     commandBlocks
	complete bool // kubo's walk is not needed
}

// WriteTo implements io.WriterTo.
func (s *carStream) WriteTo(w io.Writer) (int64, error) {
	header, err := car.NewBlockReader(s.Reader)
	if err != nil {
		return 0, err
	}
	out := &sectionWriter{buffer: bufio.NewWriterSize(w, minDirectBytes)}
	archive, err := storage.NewWritable(out, header.Roots, car.WriteAsCarV1(true),
		car.StoreIdentityCIDs(true), car.AllowDuplicatePuts(true))
	if err != nil {
		return 0, err
	}
	headerSize := out.written
	failure := s.walk(header.Roots[0], archive, out.buffer.Flush)
	if err := out.buffer.Flush(); err != nil {
		return out.written, err
	}
	s.complete = failure == nil
	// After a timeout kubo's walk would blame the root's first link, whichever block is missing.
	if s.complete || errors.Is(failure, packs.ErrCannotRead) || s.from.ctx.Err() != nil {
		return out.written, failure
	}
	// If kubo's stream ends here, its command reports the reason.
	_, _ = io.CopyN(io.Discard, s.Reader, out.written-headerSize)
	n, err := io.Copy(w, s.Reader)
	return out.written + n, err
}

// walk puts each block at and below root into an archive, depth first. It calls flush before it
// waits for a block.
func (s *carStream) walk(root cid.Cid, archive storage.WritableCar, flush func() error) error {
	ctx, local := s.from.ctx, localread.NewBuffer(s.from.store)
	defer local.Close()
	return dags.Walk(ctx, root, cid.NewSet().Visit, func(c cid.Cid) ([]cid.Cid, error) {
		block, err := local.Get(ctx, c, exportLeaf)
		if err != nil {
			_ = flush() // the next write fails too
			block, err = s.from.fetch(ctx, c)
		}
		if err != nil && ctx.Err() != nil {
			return nil, fmt.Errorf("walk failed: could not load link %q: %w", c, err)
		}
		if err != nil {
			return nil, err
		}
		links, err := dags.DecodeLinks(block)
		if err != nil {
			return nil, err
		}
		return links, archive.Put(ctx, c.KeyString(), block.RawData())
	})
}

// sectionWriter gathers small writes, and passes large ones on without a copy.
type sectionWriter struct {
	buffer  *bufio.Writer
	written int64
}

// Write implements io.Writer.
func (w *sectionWriter) Write(p []byte) (int, error) {
	if len(p) > w.buffer.Size() {
		_ = w.buffer.Flush() // the next write fails too
	}
	n, err := w.buffer.Write(p)
	w.written += int64(n)
	return n, err
}
