package buckets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/ordered"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/ipfs/localread"
)

const (
	// readAhead is the number of bytes that a reader fetches ahead, from the first leaf on that is not
	// on the disk.
	readAhead = 2 << 20
	// With cold packs a reader fetches up to coldReadAhead, while the additional bytes of all readers
	// fit into sharedReadAhead.
	coldReadAhead, sharedReadAhead = 8 << 20, 64 << 20
	// fetchTimeout bounds the wait for one block.
	fetchTimeout = time.Minute
)

// readLimits returns the limits for all readers of a store.
func readLimits(o Options) *ordered.Limits {
	if o.Cold.Enabled() {
		return &ordered.Limits{Window: coldReadAhead, Own: readAhead, Shared: sharedReadAhead}
	}
	return &ordered.Limits{Window: readAhead, Own: readAhead}
}

// fetcher reads blocks from any member, in one session.
type fetcher struct{ session ipld.NodeGetter }

// newFetcher returns a fetcher for the blocks of some content, and the context for its calls. The
// caller must call end.
func (b *Bucket) newFetcher(ctx context.Context,
	c Content) (_ context.Context, _ fetcher, end context.CancelFunc) {
	if c.IsPrivate() {
		ctx = exchange.WithoutGateways(ctx)
	}
	ctx, end = context.WithCancel(ctx)
	return ctx, fetcher{merkledag.NewSession(ctx, b.s.o.DAG)}, end
}

func (f fetcher) get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	node, err := f.session.Get(ctx, c)
	if err != nil {
		return nil, errUnread(c, err)
	}
	return node, nil
}

func errUnread(c cid.Cid, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no peer has sent block %s: %w; its holders are down, or the content is "+
			"lost and must be uploaded again", c, err)
	}
	return fmt.Errorf("read block %s: %w", c, err)
}

// eachLeaf calls visit for the leaves at or below a node that have content. It reads only inner
// nodes.
func (f fetcher) eachLeaf(ctx context.Context, top fileNode, visit func(fileNode) error) error {
	if top.size == 0 {
		return nil
	}
	if top.cid.Type() == cid.Raw {
		return visit(top)
	}
	node, err := f.get(ctx, top.cid)
	if err != nil {
		return err
	}
	file, err := unixfs.ExtractFSNode(node)
	if err != nil {
		return errUnread(top.cid, err)
	}
	for i, link := range node.Links() {
		child := fileNode{link.Cid, int64(file.BlockSize(i)), link.Size}
		if err := f.eachLeaf(ctx, child, visit); err != nil {
			return err
		}
	}
	return nil
}

// rootOf returns the root of a file.
func (b *Bucket) rootOf(file Content) (fileNode, error) {
	c, err := cid.Decode(file.Cid)
	if err != nil {
		return fileNode{}, fmt.Errorf("read the CID of an object in %s: %w", b.Name, err)
	}
	return fileNode{c, file.Size, file.DAGSize}, nil
}

// reader reads a byte range from a concatenation of files. It fetches no block outside the range.
type reader struct {
	file *localread.File
	end  context.CancelFunc
	key  contentKey
	leaf leafRange // the unread rest of the current leaf
	err  error     // follows leaf
}

// newReader returns a reader of concatenated files, which must share one encryption key or have
// none.
func (b *Bucket) newReader(ctx context.Context, from, length int64,
	files ...Content) (*reader, error) {
	key, err := b.s.keyOf(files[0])
	if err != nil {
		return nil, fmt.Errorf("read an object in %s: %w", b.Name, err)
	}
	roots, size := make([]ordered.Child, len(files)), int64(0)
	for i, file := range files {
		root, err := b.rootOf(file)
		if err != nil {
			return nil, err
		}
		size += root.size
		roots[i] = ordered.Child{Cid: root.cid, End: size}
	}
	ctx, members, end := b.newFetcher(ctx, files[0])
	o := localread.Options{Store: b.s.o.Blocks, Decode: key.decode, Limits: b.s.readLimits,
		Fetch: func(ctx context.Context, c cid.Cid) (block.Block, error) { return members.get(ctx, c) }}
	return &reader{file: localread.Open(ctx, o, roots, from, length), end: end, key: key}, nil
}

// Open returns a reader for a range of content. It fetches the first bytes, so that most failures
// come before the response begins. Fetched blocks are only cached, so even a peer with a full disk
// can serve them.
func (b *Bucket) Open(ctx context.Context, c Content, from, length int64) (io.ReadCloser, error) {
	return b.OpenAnonymous(blocks.Identified(ctx), c, from, length)
}

// OpenAnonymous is Open for a visitor without a signature, whose small cold blocks are limited.
func (b *Bucket) OpenAnonymous(ctx context.Context, c Content, from,
	length int64) (io.ReadCloser, error) {
	r, err := b.newReader(blocks.ForVisitor(ctx), from, length, c)
	if err != nil {
		return nil, err
	}
	if err := r.fill(); err != nil && err != io.EOF {
		_ = r.Close() // closing a reader never fails
		return nil, err
	}
	return r, nil
}

// fill loads the next leaf if the current one is used up, or returns io.EOF.
func (r *reader) fill() error {
	if len(r.leaf.data) == 0 && r.err == nil {
		var piece ordered.Piece
		if piece, r.err = r.file.Next(); r.err == nil {
			r.leaf = r.key.rangeOf(piece)
		}
	}
	return r.err
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	return r.leaf.take(p), nil
}

// WriteTo implements io.WriterTo. It passes unencrypted leaves to w without copying them.
func (r *reader) WriteTo(w io.Writer) (written int64, err error) {
	for err = r.fill(); err == nil; err = r.fill() {
		n, err := r.leaf.writeTo(w)
		written += int64(n)
		r.leaf = leafRange{}
		if err != nil {
			return written, err
		}
	}
	if err == io.EOF {
		err = nil
	}
	return written, err
}

// Close implements io.Closer. No read may be running.
func (r *reader) Close() error {
	r.end()
	r.file.Close()
	r.leaf = leafRange{}
	return nil
}
