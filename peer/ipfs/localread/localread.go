// Package localread reads a peer's own blocks through one reused buffer, which needs no allocation
// and stays in the processor's cache. It connects that buffer to the readers of package ordered.
//
// Promise: only the store sees the buffer. An exchange would pass a block on to other readers, who
// may keep it.
//
// Not promised: kubo's denylists. Its sessions bypass them too, so a caller that replaces any other
// reader must not use this package while the node has lists.
package localread

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/verifcid"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	pool "github.com/libp2p/go-buffer-pool"
	"golang.org/x/sync/singleflight"

	"github.com/underlay/underlay/internal/ordered"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// leafFraming exceeds the bytes that a leaf has besides its content.
const leafFraming = 64

// Buffer reads blocks from a store. Only one goroutine may use it.
type Buffer struct {
	store blockstore.Blockstore
	bytes []byte
}

// NewBuffer returns a buffer, which the caller should close.
func NewBuffer(store blockstore.Blockstore) *Buffer { return &Buffer{store: store} }

// Get returns a block with about size bytes of content, which is valid until the next call. It
// fails for a block that is missing or cold.
func (b *Buffer) Get(ctx context.Context, c cid.Cid, size int64) (block.Block, error) {
	// A block service has the same check.
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, c); err != nil {
		return nil, err
	}
	if needed := int(size) + leafFraming; len(b.bytes) < needed {
		b.Close()
		b.bytes = pool.Get(needed)
	}
	return b.store.Get(blocks.IntoBuffer(blocks.WithoutCold(ctx), b.bytes), c)
}

// Close frees the memory, and so invalidates the last block. It may be called twice.
func (b *Buffer) Close() {
	pool.Put(b.bytes)
	b.bytes = nil
}

// Options configure a File.
type Options struct {
	Store  blockstore.Blockstore
	Fetch  func(context.Context, cid.Cid) (block.Block, error) // if Buffer.Get fails
	Decode func(block.Block) (*ordered.Node, error)

	Limits     *ordered.Limits
	CheckEmpty bool // see ordered.Options
}

// File is an ordered reader whose local leaves pass through a Buffer.
type File struct {
	*ordered.Reader
	source fileSource
}

// Open is like ordered.Open.
func Open(ctx context.Context, o Options, files []ordered.Child, offset, length int64) *File {
	f := &File{source: fileSource{o: o, buffer: Buffer{store: o.Store}}}
	reading := ordered.Options{Source: &f.source, Limits: o.Limits, CheckEmpty: o.CheckEmpty}
	f.Reader = ordered.Open(ctx, reading, files, offset, length)
	return f
}

// Close ends the reader, and invalidates its last piece. It may be called twice.
func (f *File) Close() {
	f.Reader.Close()
	f.source.buffer.Close()
}

type fileSource struct {
	o      Options
	buffer Buffer
	// fetches merges the requests for a repeated leaf. A session of bitswap can lose the second want.
	fetches singleflight.Group
}

// Local implements ordered.Source. Fetch repeats a failed read, and reports its error.
func (s *fileSource) Local(ctx context.Context, c cid.Cid, size int64) (*ordered.Node, bool) {
	if ctx.Err() != nil {
		return nil, false
	}
	b, err := s.buffer.Get(ctx, c, size)
	if err != nil {
		return nil, false
	}
	node, err := s.o.Decode(b)
	return node, err == nil
}

// Fetch implements ordered.Source.
func (s *fileSource) Fetch(ctx context.Context, c cid.Cid) (*ordered.Node, error) {
	if err := ctx.Err(); err != nil { // the store ignores ctx
		return nil, err
	}
	b, err, _ := s.fetches.Do(c.KeyString(), func() (any, error) { return s.o.Fetch(ctx, c) })
	if err != nil {
		return nil, err
	}
	return s.o.Decode(b.(block.Block))
}
