// Package carfile imports CAR files of version 1 or 2, for uploads, buckets and adoptions.
//
// Promise: a block is passed on only if it matches its CID, and a file that ends inside a block is
// an error.
//
// Not promised: that a file has a root, a block, or all blocks of its roots. Each caller has its
// own rules for that.
//
// Start with [Open], and then call [File.Import].
package carfile

import (
	"context"
	"fmt"
	"io"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"
)

// File is a CAR file whose header has been read.
type File struct {
	Roots []cid.Cid

	source *countingReader
	blocks *car.BlockReader
}

// Totals count the imported blocks and their data.
type Totals struct {
	Blocks int
	Bytes  uint64
}

// BlockError reports a block that is unreadable, or does not match its CID. If the file ends inside
// the block, Err is io.ErrUnexpectedEOF.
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
	source := &countingReader{reader: r}
	reader, err := car.NewBlockReader(source)
	if err != nil {
		return nil, err
	}
	return &File{Roots: reader.Roots, source: source, blocks: reader}, nil
}

// Import calls store for each block, in the order of the file. It stops at the first error, which
// is a *BlockError, or the unchanged error of store or ctx.
func (f *File) Import(ctx context.Context, store func(blocks.Block) error) (Totals, error) {
	var totals Totals
	for ctx.Err() == nil {
		start := f.source.bytes
		block, err := f.blocks.Next()
		if err == io.EOF && f.source.bytes == start {
			return totals, nil
		}
		if err == io.EOF { // the file ends after the length of a block
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return totals, &BlockError{Number: totals.Blocks + 1, Err: err}
		}
		if err := store(block); err != nil {
			return totals, err
		}
		totals.Blocks++
		totals.Bytes += uint64(len(block.RawData()))
	}
	return totals, ctx.Err()
}

// countingReader counts the bytes that it reads.
type countingReader struct {
	reader io.Reader
	bytes  int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.reader.Read(p)
	c.bytes += int64(n)
	return n, err
}
