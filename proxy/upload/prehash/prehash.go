// Package prehash reads the files of an upload ahead of their importer, and hashes their leaves.
//
// Boxo's importer receives, encodes and hashes each leaf before it reads the next one. It thus uses
// one processor, and cannot use package blockhash. Here a second goroutine receives the next
// chunks, in the form of the leaves that the importer is expected to build.
//
// Promise: the importer gets a digest only for the very same bytes, so a wrong prediction costs
// time and never changes a CID. The importer gets each chunk as soon as that has arrived. A file of
// less than one chunk costs no goroutine and no buffer.
//
// Start reading at [New]; file.go reads ahead.
package prehash

import (
	"bytes"
	"context"
	"encoding/binary"
	"math"
	"strconv"
	"strings"
	"sync"

	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/proxy/upload"
)

const (
	// aheadBytes is how far an upload is read ahead. With lanes it is up to aheadForLanes.
	aheadBytes    = 2 << 20
	aheadForLanes = 8 << 20
)

// Options describe the importer of an upload.
type Options struct {
	Prefix             cid.Prefix // of the CIDs
	Chunker            string     // in the form of kubo's option
	RawLeaves, Trickle bool
	// AfterRead is called when the importer has read n bytes, and may block. It may be nil.
	AfterRead func(n int)
}

// Upload reads the files of one upload, one at a time. Only the importer's goroutine may use it.
type Upload struct {
	ctx        context.Context
	o          Options
	chunkBytes int
	direct     int    // the bytes at the start of each file that are not read ahead
	depth      int    // the greatest number of chunks
	predicts   bool   // the chunks are those of the importer, which hashes them with SHA-256
	head, tail []byte // surround a chunk in its leaf

	spare   []*chunk // from earlier files
	reading *file    // the file that is being read ahead, or nil

	mu     sync.Mutex // boxo hashes the parts of a sharded folder on other goroutines
	latest *chunk     // the chunk that the importer is reading, or nil
}

// New returns the reader of an upload, which belongs to the request of ctx. The caller must call
// Close before anything else reads the body of the request.
func New(ctx context.Context, o Options) *Upload {
	u := &Upload{ctx: ctx, o: o, chunkBytes: int(chunker.DefaultBlockSize)}
	size := 0 // of the importer's chunks, if that is fixed
	if text, fixed := strings.CutPrefix(o.Chunker, "size-"); fixed {
		size, _ = strconv.Atoi(text) // the importer reports an error
	} else if o.Chunker == "" || o.Chunker == "default" {
		size = u.chunkBytes
	}
	if size >= blockhash.MinBytes && size <= chunker.ChunkSizeLimit {
		u.chunkBytes, u.predicts = size, o.Prefix.MhType == multihash.SHA2_256
	}
	u.direct = u.chunkBytes
	if size > 0 && size < blockhash.MinBytes { // a buffer would hold back many chunks of a slow client
		u.direct = math.MaxInt
	}
	u.depth = max(2, aheadBytes/u.chunkBytes)
	if u.predicts && blockhash.UsesLanes() {
		u.depth = min(blockhash.Lanes, aheadForLanes/u.chunkBytes)
	}
	if u.predicts && !o.RawLeaves {
		u.head, u.tail = leafFrame(size, o.Trickle)
	}
	return u
}

// leafFrame returns the bytes around a chunk in a leaf. That is dag-pb with the field Data, which
// is UnixFS with a type, data and a file size.
func leafFrame(size int, trickle bool) (head, tail []byte) {
	const dataOfNode, kind, data, fileSize = 1<<3 | 2, 1 << 3, 2<<3 | 2, 3 << 3 // protobuf's tags
	leafKind := unixfs.TFile
	if trickle {
		leafKind = unixfs.TRaw
	}
	inner := binary.AppendUvarint([]byte{kind, byte(leafKind), data}, uint64(size))
	tail = binary.AppendUvarint([]byte{fileSize}, uint64(size))
	head = binary.AppendUvarint([]byte{dataOfNode}, uint64(len(inner)+size+len(tail)))
	return append(head, inner...), tail
}

// Wrap returns a node whose files are read ahead. The importer must read or close each file before
// it asks for the next one.
func (u *Upload) Wrap(node files.Node) files.Node {
	return upload.MapFiles(node, func(f files.File) files.File {
		return &file{File: f, upload: u, direct: u.direct}
	})
}

// Close waits until no file is being read ahead. That may take until the client sends more.
func (u *Upload) Close() {
	if u.reading != nil {
		u.reading.stop()
	}
}

// Builder returns a builder with the CIDs of Options.Prefix, which uses the upload's digests. Any
// goroutine may use it.
func (u *Upload) Builder() cid.Builder {
	if !u.predicts {
		return u.o.Prefix
	}
	return builder{u.o.Prefix, u}
}

type builder struct {
	cid.Prefix
	upload *Upload
}

// Sum implements cid.Builder.
func (b builder) Sum(data []byte) (cid.Cid, error) {
	digest, known := b.upload.digestOf(data)
	if !known {
		return b.Prefix.Sum(data)
	}
	if b.Version == 0 {
		return cid.NewCidV0(blockhash.Multihash(digest)), nil
	}
	return cid.NewCidV1(b.Codec, blockhash.Multihash(digest)), nil
}

// WithCodec implements cid.Builder.
func (b builder) WithCodec(codec uint64) cid.Builder {
	return builder{b.Prefix.WithCodec(codec).(cid.Prefix), b.upload}
}

// digestOf returns the digest of data, if that is the leaf of the importer's latest chunk.
func (u *Upload) digestOf(data []byte) (digest blockhash.Digest, known bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if c := u.latest; c != nil && c.hashed && bytes.Equal(c.leaf, data) {
		return c.digest, true
	}
	return digest, false
}
