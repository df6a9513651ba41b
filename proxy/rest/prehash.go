package rest

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strconv"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/blockhash"
)

// Boxo's importer hashes each leaf before it reads the next one, so it cannot use package
// blockhash. This file therefore reads ahead, builds the leaves that the importer is expected to
// build, and hashes them together. The importer gets such a digest only for the very same bytes, so
// a wrong prediction costs time and never changes a CID.

// maxReadAhead bounds the bytes that one upload reads ahead.
const maxReadAhead = 8 << 20

// prehasher hashes the next leaves of an upload in advance. Only the importer's goroutine uses it.
type prehasher struct {
	chunkBytes int    // 0: the leaves cannot be predicted, or that gains nothing
	head, tail []byte // surround the chunk in a leaf

	buffers [][]byte // one for each leaf, reused
	digests []blockhash.Digest
	leaves  [][]byte // those with digests
}

func newPrehasher(p clusterapi.AddParams, prefix cid.Prefix) *prehasher {
	size, _ := strconv.Atoi(strings.TrimPrefix(p.Chunker, "size-")) // 0 for other chunkers
	if p.Chunker == "" || p.Chunker == "default" {
		size = int(chunk.DefaultBlockSize)
	}
	if size < blockhash.MinBytes || prefix.MhType != multihash.SHA2_256 || !blockhash.UsesLanes() {
		return new(prehasher)
	}
	f := &prehasher{chunkBytes: size}
	if p.RawLeaves {
		return f
	}
	// The leaf is dag-pb with the field Data. That is UnixFS with a type, data and a file size.
	const dataOfNode, kind, data, fileSize = 1<<3 | 2, 1 << 3, 2<<3 | 2, 3 << 3 // protobuf's tags
	leafKind := unixfs.TFile
	if p.Layout == "trickle" {
		leafKind = unixfs.TRaw
	}
	inner := binary.AppendUvarint([]byte{kind, byte(leafKind), data}, uint64(size))
	f.tail = binary.AppendUvarint([]byte{fileSize}, uint64(size))
	f.head = append(binary.AppendUvarint([]byte{dataOfNode}, uint64(len(inner)+size+len(f.tail))),
		inner...)
	return f
}

// readAhead reads and hashes the next leaves of a file. It returns their chunks, which are
// valid until its next call, and the error that follows them, if any.
func (p *prehasher) readAhead(file io.Reader) (chunks [][]byte, err error) {
	p.leaves = nil
	for i := 0; i < min(blockhash.Lanes, maxReadAhead/p.chunkBytes) && err == nil; i++ {
		if i == len(p.buffers) {
			p.buffers = append(p.buffers, slices.Concat(p.head, make([]byte, p.chunkBytes), p.tail))
		}
		content, filled := p.buffers[i][len(p.head):][:p.chunkBytes], 0
		for filled < len(content) && err == nil { // io.ReadFull would change the error
			var n int
			n, err = file.Read(content[filled:])
			filled += n
		}
		chunks = append(chunks, content[:filled])
		if filled == len(content) {
			p.leaves = append(p.leaves, p.buffers[i])
		}
	}
	p.digests = blockhash.Sums(p.leaves)
	return chunks, err
}

// prehashedBuilder is a cid.Builder that takes digests from a prehasher.
type prehashedBuilder struct {
	cid.Prefix
	from *prehasher
}

// Sum implements cid.Builder.
func (b prehashedBuilder) Sum(data []byte) (cid.Cid, error) {
	i := slices.IndexFunc(b.from.leaves, func(leaf []byte) bool { return bytes.Equal(leaf, data) })
	if i < 0 {
		return b.Prefix.Sum(data)
	}
	hash := blockhash.Multihash(b.from.digests[i])
	if b.Version == 0 {
		return cid.NewCidV0(hash), nil
	}
	return cid.NewCidV1(b.Codec, hash), nil
}

// WithCodec implements cid.Builder.
func (b prehashedBuilder) WithCodec(codec uint64) cid.Builder {
	return prehashedBuilder{b.Prefix.WithCodec(codec).(cid.Prefix), b.from}
}

// wrap returns a node whose files are read through the prehasher.
func (p *prehasher) wrap(node files.Node) files.Node {
	if p.chunkBytes == 0 {
		return node
	}
	switch node := node.(type) {
	case files.Directory:
		return prehashedDirectory{node, p}
	case *files.Symlink: // the importer knows it by its type
	case files.File:
		return &prehashedFile{File: node, prehasher: p, direct: p.chunkBytes}
	}
	return node
}

type prehashedDirectory struct {
	files.Directory
	prehasher *prehasher
}

// Entries implements files.Directory.
func (d prehashedDirectory) Entries() files.DirIterator {
	return prehashedEntries{d.Directory.Entries(), d.prehasher}
}

type prehashedEntries struct {
	files.DirIterator
	prehasher *prehasher
}

// Node implements files.DirIterator.
func (e prehashedEntries) Node() files.Node { return e.prehasher.wrap(e.DirIterator.Node()) }

// prehashedFile is a file that is read ahead from its second chunk on, so that a small one costs
// nothing.
type prehashedFile struct {
	files.File
	prehasher *prehasher
	direct    int      // the unread bytes of the first chunk
	chunks    [][]byte // read ahead
	err       error    // follows chunks
}

// Read implements io.Reader.
func (f *prehashedFile) Read(p []byte) (int, error) {
	if f.direct > 0 {
		n, err := f.File.Read(p[:min(len(p), f.direct)])
		f.direct -= n
		return n, err
	}
	if len(f.chunks) == 0 && f.err == nil {
		f.chunks, f.err = f.prehasher.readAhead(f.File)
	}
	if len(f.chunks) == 0 {
		return 0, f.err
	}
	n := copy(p, f.chunks[0])
	if f.chunks[0] = f.chunks[0][n:]; len(f.chunks[0]) == 0 {
		f.chunks = f.chunks[1:]
	}
	if len(f.chunks) == 0 {
		return n, f.err
	}
	return n, nil
}
