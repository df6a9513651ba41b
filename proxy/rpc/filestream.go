package rpc

import (
	"context"
	"errors"
	"io"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/ordered"
	"github.com/underlay/underlay/peer/ipfs/localread"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

const (
	// fileWindow is the number of bytes that a command fetches ahead into memory.
	fileWindow = 4 << 20
	// maxBoxoRead bounds a read from boxo's reader, which waits until the whole buffer is full.
	maxBoxoRead = 4 << 10
)

var errIrregular = errors.New("boxo's reader may find other bytes below this node")

// decodeRegular decodes a node, unless it is damaged or a later child than the first claims to be
// empty. An ordered reader may skip such a child, whereas boxo's sends any bytes that it has.
func decodeRegular(b blocks.Block) (*ordered.Node, error) {
	node, err := ordered.Decode(b)
	if err != nil {
		return nil, err
	}
	if node.Damaged {
		return nil, errIrregular
	}
	for i := 1; i < len(node.Children); i++ {
		if node.Children[i].End == node.Children[i-1].End {
			return nil, errIrregular
		}
	}
	return node, nil
}

// regularRoot returns the root of a file if a fileStream can read it, or nil. size is the file's
// size according to boxo. A file of one block needs no stream.
func regularRoot(root ipld.Node, size int64) *ordered.Node {
	if root == nil || size == 0 || len(root.Links()) == 0 {
		return nil
	}
	node, err := decodeRegular(root)
	if err != nil || node.Size != size {
		return nil
	}
	return node
}

// commandBlocks are the blocks of one command.
type commandBlocks struct {
	ctx   context.Context
	store blockstore.Blockstore // is asked first
	nodes ipld.NodeGetter
}

func (b commandBlocks) fetch(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return b.nodes.Get(ctx, c)
}

// openFile returns a stream of at most limit bytes from an offset within a file. original returns
// boxo's reader at that offset.
func (b commandBlocks) openFile(root *ordered.Node, offset, limit int64,
	original func() (io.Reader, error)) *fileStream {
	o := localread.Options{Store: b.store, Fetch: b.fetch, Decode: decodeRegular, CheckEmpty: true,
		Limits: &ordered.Limits{Window: fileWindow, Own: fileWindow}}
	return &fileStream{ctx: b.ctx, original: original,
		file: localread.Open(b.ctx, o, root.Children, offset, min(limit, root.Size-offset))}
}

// fileStream reads a file with an ordered reader. At an irregular or missing node boxo's reader
// takes over, so the bytes and errors of such a file are kubo's.
//
// The stream frees its buffer when it ends. It has no Close, because kubo's get may still be
// reading after its command has returned. The fetches of an abandoned stream end with ctx.
type fileStream struct {
	ctx      context.Context
	file     *localread.File
	original func() (io.Reader, error)

	piece []byte    // the unread rest of the current leaf
	taken int64     // bytes from file
	rest  io.Reader // boxo's reader, once it has taken over
	err   error     // ends the stream
}

// fill sets piece, rest or err, unless one of them is set.
func (s *fileStream) fill() {
	if len(s.piece) > 0 || s.rest != nil || s.err != nil {
		return
	}
	piece, err := s.file.Next()
	if err == nil {
		s.piece = piece.Bytes()
		s.taken += int64(len(s.piece))
		return
	}
	switch {
	case err == io.EOF, errors.Is(err, packs.ErrCannotRead):
		s.err = err
	case s.ctx.Err() != nil:
		s.err = s.ctx.Err()
	default: // the fetches continue, because boxo's reader needs their blocks
		s.rest, s.err = s.takeOver()
	}
	if s.err != nil {
		s.file.Close()
	}
}

// takeOver returns boxo's reader at the position of the stream. A seek would trust the sizes.
func (s *fileStream) takeOver() (io.Reader, error) {
	rest, err := s.original()
	if err != nil {
		return nil, err
	}
	_, err = io.CopyN(io.Discard, rest, s.taken)
	return rest, err
}

// seek returns the error that boxo's reader would return when it seeks to an offset. That reads the
// first leaf, unless the offset is 0.
func (s *fileStream) seek(offset int64) error {
	if offset > 0 {
		s.fill()
	}
	if s.err == io.EOF {
		return nil
	}
	return s.err
}

// Read implements io.Reader.
func (s *fileStream) Read(p []byte) (int, error) {
	switch s.fill(); {
	case s.err != nil:
		return 0, s.err
	case s.rest != nil:
		return s.rest.Read(p[:min(len(p), maxBoxoRead)])
	}
	n := copy(p, s.piece)
	s.piece = s.piece[n:]
	if s.file.Left() == 0 {
		s.fill() // a reader with a limit does not ask for the end
	}
	return n, nil
}

// WriteTo implements io.WriterTo. It passes leaves to w without copying them.
func (s *fileStream) WriteTo(w io.Writer) (written int64, _ error) {
	defer s.file.Close()
	for s.fill(); len(s.piece) > 0; s.fill() {
		n, err := w.Write(s.piece)
		written += int64(n)
		s.piece, s.err = nil, err
	}
	switch {
	case s.err == io.EOF:
		return written, nil
	case s.err != nil:
		return written, s.err
	}
	n, err := io.Copy(w, struct{ io.Reader }{s})
	return written + n, err
}
