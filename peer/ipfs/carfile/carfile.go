// Package carfile imports CAR files of version 1 or 2, for uploads, buckets and adoptions.
//
// Promise: a block is passed on only if it matches its CID, and is small enough to be copied. A
// file that ends inside a block, or before the size that its header states, is an error. Zeros
// after the last block are padding, as in the pieces of Filecoin.
//
// Not promised: that a file has a root, a block, or all blocks of its roots. Each caller has its
// own rules for that. [Orphans] finds the blocks that no root keeps.
//
// Start with [Open], and then call [File.Import].
package carfile

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// Placeholder is the CID of no content. The specification recommends it as the root of a file that
// has none.
const Placeholder = "bafkqaaa"

var errAfterPadding = errors.New("the file has zeros in place of a block, and then more data")

// File is a CAR file whose header has been read.
type File struct {
	Roots []cid.Cid // without the Placeholder

	source *source
	blocks *car.BlockReader
}

// Totals count the imported blocks and their data.
type Totals struct {
	Blocks int
	Bytes  uint64
}

// BlockError reports a block that is unreadable, too large, or does not match its CID. If the file
// is truncated, Err is io.ErrUnexpectedEOF.
type BlockError struct {
	Number int // from 1
	Err    error
}

// Error implements error.
func (e *BlockError) Error() string { return fmt.Sprintf("read block %d: %v", e.Number, e.Err) }

// Unwrap returns the cause.
func (e *BlockError) Unwrap() error { return e.Err }

// Open reads the header of a CAR file. It never seeks, because uploads have a Seek method that
// always fails.
func Open(r io.Reader) (*File, error) {
	from, err := newSource(r)
	if err != nil {
		return nil, err
	}
	reader, err := car.NewBlockReader(from)
	if err != nil {
		return nil, err
	}
	roots := slices.DeleteFunc(reader.Roots, cid.MustParse(Placeholder).Equals)
	return &File{Roots: roots, source: from, blocks: reader}, nil
}

// Import calls store for each block, in the order of the file. It stops at the first error, which
// is a *BlockError, or the unchanged error of store or ctx.
func (f *File) Import(ctx context.Context, store func(block.Block) error) (Totals, error) {
	var totals Totals
	for ctx.Err() == nil {
		batch, err := f.nextBatch(ctx)
		for _, b := range batch {
			if err := ctx.Err(); err != nil {
				return totals, err
			}
			if err := store(b); err != nil {
				return totals, err
			}
			totals.Blocks++
			totals.Bytes += uint64(len(b.RawData()))
		}
		if err == io.EOF {
			return totals, nil
		}
		if err != nil && err == ctx.Err() {
			return totals, err
		}
		if err != nil {
			return totals, &BlockError{Number: totals.Blocks + 1, Err: err}
		}
	}
	return totals, ctx.Err()
}

// batchBytes ends a batch of blocks that are hashed together.
const batchBytes = 8 << 20

// nextBatch returns the next blocks that match their CIDs, and the error that follows them, if any.
// It reads ahead only after large blocks.
func (f *File) nextBatch(ctx context.Context) (batch []block.Block, err error) {
	var read []blockhash.Block
	for bytes := 0; len(read) < blockhash.Lanes && bytes < batchBytes; {
		var b blockhash.Block
		if b, err = f.next(ctx); err != nil {
			break
		}
		read = append(read, b)
		bytes += len(b.Data)
		if len(b.Data) < blockhash.MinBytes {
			break
		}
	}
	for i, matches := range blockhash.MatchAll(read) {
		if !matches {
			return batch, mismatch(read[i])
		}
		b, err := block.NewBlockWithCid(read[i].Data, read[i].Cid)
		if err != nil {
			return batch, err
		}
		batch = append(batch, b)
	}
	return batch, err
}

// mismatch explains why a block does not match its CID.
func mismatch(b blockhash.Block) error {
	sum, err := b.Cid.Prefix().Sum(b.Data)
	if err != nil {
		return fmt.Errorf("hash %s: %w", b.Cid, err)
	}
	return fmt.Errorf("mismatch between the CID %s and its content, which has %s", b.Cid, sum)
}

// next returns the next block without checking its hash, or io.EOF after the last one.
func (f *File) next(ctx context.Context) (none blockhash.Block, _ error) {
	first, err := f.source.peek()
	if err != nil {
		return none, err
	}
	if first == 0 { // no section has this length
		return none, f.skipPadding(ctx)
	}
	c, content, size, err := f.blocks.NextReader()
	if err != nil {
		return none, truncated(err)
	}
	if err := blocks.CheckSize(c, int(min(size, math.MaxInt32))); err != nil {
		return none, err
	}
	data, err := readData(content, int(size))
	if err != nil {
		return none, truncated(err)
	}
	return blockhash.Block{Cid: c, Data: data}, nil
}

// usualSize covers the blocks that today's programs write.
const usualSize = 2 << 20

// readData reads the data of a block. Beyond usualSize it takes memory only as the data arrives,
// because a client can state any size.
func readData(r io.Reader, size int) (data []byte, err error) {
	data = []byte{} // an empty block has data too
	for err == nil && len(data) < size {
		grown := make([]byte, min(size, max(usualSize, 2*len(data))))
		_, err = io.ReadFull(r, grown[copy(grown, data):])
		data = grown
	}
	return data, err
}

// truncated turns any end of the file within a section into io.ErrUnexpectedEOF.
func truncated(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// skipPadding reads the rest of the file, and returns io.EOF if it has only zeros. Stopping at the
// first zero would silently drop the blocks after a hole.
func (f *File) skipPadding(ctx context.Context) error {
	buffer := make([]byte, 32<<10)
	for ctx.Err() == nil {
		n, err := f.source.Read(buffer)
		if bytes.Count(buffer[:n], []byte{0}) != n {
			return errAfterPadding
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// source reads a file up to the end of its blocks. Only a file of version 2 states where that is,
// and go-car does not notice if it ends earlier.
type source struct {
	in   *bufio.Reader
	left int64 // bytes until that end; negative: it is the end of the file
}

func newSource(r io.Reader) (*source, error) {
	s := &source{in: bufio.NewReader(r), left: -1}
	head, err := s.in.Peek(car.PragmaSize + car.HeaderSize)
	if err != nil && err != io.EOF {
		return nil, err
	}
	rest, isVersion2 := bytes.CutPrefix(head, car.Pragma)
	if !isVersion2 {
		return s, nil
	}
	var header car.Header
	if _, err := header.ReadFrom(bytes.NewReader(rest)); err != nil {
		return nil, err
	}
	s.left = int64(header.DataOffset + header.DataSize)
	if s.left < 0 {
		return nil, fmt.Errorf("its header states a size of %d bytes", header.DataSize)
	}
	return s, nil
}

// Read implements io.Reader.
func (s *source) Read(p []byte) (int, error) {
	if _, err := s.peek(); err != nil {
		return 0, err
	}
	if s.left < 0 {
		return s.in.Read(p)
	}
	n, err := s.in.Read(p[:min(int64(len(p)), s.left)])
	s.left -= int64(n)
	return n, err
}

// peek returns the next byte without consuming it.
func (s *source) peek() (byte, error) {
	if s.left == 0 {
		return 0, io.EOF
	}
	next, err := s.in.Peek(1)
	if err == io.EOF && s.left > 0 {
		return 0, io.ErrUnexpectedEOF
	}
	if err != nil {
		return 0, err
	}
	return next[0], nil
}
