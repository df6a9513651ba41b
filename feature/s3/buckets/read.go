package buckets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	pool "github.com/libp2p/go-buffer-pool"
	"golang.org/x/sync/semaphore"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

const (
	// readAhead is the number of leaves that are fetched together, after the first leaf that is
	// missing locally.
	readAhead = 8
	// hintedLeaves is the number of leaves that are hinted ahead, from the first cold one on.
	hintedLeaves = 8 << 20 / leafBytes
	// wideReaders is the number of readers that fetch hintedLeaves together. With cold packs, a
	// member takes a request to its bucket for each batch.
	wideReaders = 8
	// fetchTimeout bounds the wait for one batch of leaves.
	fetchTimeout = time.Minute
)

// reader reads a byte range from a concatenation of files. It fetches no block outside the range.
type reader struct {
	ctx        context.Context
	end        context.CancelFunc
	dag        ipld.NodeGetter
	cold       *coldread.Reads
	wide       *semaphore.Weighted // see wideReaders
	isWide     bool                // it holds a unit of wide
	hinted     []leafPart          // the next leaves, which precede those in todo
	todo       []fileNode          // a stack of the DAG nodes still to read; the next one is last
	skip, left int64               // bytes to skip before the range; bytes left in the range
	key        contentKey
	ready      []leafRange
	buffer     []byte // a pooled buffer for the current leaf, if it was read locally
	remote     bool   // true once a leaf bypassed buffer, as one fetched from another peer does
}

// leafPart is a leaf, and the bounds of the requested bytes within it.
type leafPart struct {
	fileNode
	from, to int64
	cold     bool // it is cold, or was when it was hinted
}

// newReader returns a reader of concatenated files, which must share one encryption key or have
// none.
func (b *Bucket) newReader(ctx context.Context, from, length int64,
	files ...Content) (*reader, error) {
	key, err := b.s.keyOf(files[0])
	if err != nil {
		return nil, fmt.Errorf("read an object in %s: %w", b.Name, err)
	}
	r := &reader{skip: from, left: length, key: key, cold: b.s.o.Cold, wide: b.s.wideReaders}
	for _, file := range slices.Backward(files) {
		c, err := cid.Decode(file.Cid)
		if err != nil {
			return nil, fmt.Errorf("read the CID of an object in %s: %w", b.Name, err)
		}
		r.todo = append(r.todo, fileNode{c, file.Size, file.DAGSize})
	}
	if files[0].IsPrivate() {
		ctx = exchange.WithoutGateways(ctx)
	}
	r.ctx, r.end = context.WithCancel(ctx)
	r.dag = merkledag.NewSession(r.ctx, b.s.o.DAG)
	return r, nil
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

func errUnread(c cid.Cid, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no peer has sent block %s: %w; its holders are down, or the content is "+
			"lost and must be uploaded again", c, err)
	}
	return fmt.Errorf("read block %s: %w", c, err)
}

func (r *reader) get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return r.dag.Get(ctx, c)
}

// next returns the next leaf below the nodes in todo. It reads only inner nodes.
func (r *reader) next() (leaf leafPart, err error) {
	for len(r.todo) > 0 {
		p := r.todo[len(r.todo)-1]
		r.todo = r.todo[:len(r.todo)-1]
		if p.size <= r.skip {
			r.skip -= p.size
			continue
		}
		if p.cid.Type() == cid.Raw {
			from, to := r.skip, min(p.size, r.skip+r.left)
			r.skip, r.left = 0, r.left-(to-from)
			return leafPart{fileNode: p, from: from, to: to}, nil
		}
		node, err := r.get(r.ctx, p.cid)
		if err != nil {
			return leaf, errUnread(p.cid, err)
		}
		file, err := unixfs.ExtractFSNode(node)
		if err != nil {
			return leaf, errUnread(p.cid, err)
		}
		for i, link := range slices.Backward(node.Links()) {
			r.todo = append(r.todo, fileNode{link.Cid, int64(file.BlockSize(i)), link.Size})
		}
	}
	return leaf, io.ErrUnexpectedEOF
}

// fill loads the next bytes for Read, or returns io.EOF.
func (r *reader) fill() error {
	if len(r.ready) > 0 {
		return nil
	}
	if r.left == 0 && len(r.hinted) == 0 {
		return io.EOF
	}
	var p leafPart
	var err error
	if len(r.hinted) > 0 {
		p, r.hinted = r.hinted[0], r.hinted[1:]
	} else if p, err = r.next(); err != nil {
		return err
	}
	switch p.cold = p.cold || r.cold.IsCold(p.cid); {
	case p.cold:
		if err := r.hintLeaves(); err != nil {
			return err
		}
	case r.remote && len(r.hinted) == 0:
		return r.fetchLeaves(p)
	}
	return r.readLeaf(p)
}

// hintLeaves lets the store fetch the cold ones among the next leaves.
func (r *reader) hintLeaves() error {
	for r.left > 0 && len(r.hinted) < hintedLeaves {
		p, err := r.next()
		if err != nil {
			return err
		}
		p.cold = r.cold.IsCold(p.cid)
		r.hinted = append(r.hinted, p)
		r.cold.Hint(r.ctx, p.cid) // a small leaf may have to wait for its read
	}
	return nil
}

// readLeaf loads one leaf. Local leaves pass through one buffer, which needs no allocation and
// stays in the processor's cache.
func (r *reader) readLeaf(p leafPart) error {
	if size := int(min(p.dagSize, 2*leafBytes)); len(r.buffer) < size {
		pool.Put(r.buffer)
		r.buffer = pool.Get(size)
	}
	leaf, err := r.get(blocks.IntoBuffer(r.ctx, r.buffer), p.cid)
	if err != nil {
		return errUnread(p.cid, err)
	}
	data := leaf.RawData()
	r.remote = !p.cold && (len(data) == 0 || len(r.buffer) == 0 || &data[0] != &r.buffer[0])
	return r.addReady(leaf, p)
}

// batchSize returns the number of leaves to fetch together.
func (r *reader) batchSize() int {
	if r.isWide = r.isWide || r.cold.Enabled() && r.wide.TryAcquire(1); r.isWide {
		return hintedLeaves
	}
	return readAhead
}

// fetchLeaves fetches the next leaves together.
func (r *reader) fetchLeaves(first leafPart) error {
	cids, parts := []cid.Cid{first.cid}, []leafPart{first}
	for size := r.batchSize(); r.left > 0 && len(cids) < size; {
		leaf, err := r.next()
		if err != nil {
			return err
		}
		cids, parts = append(cids, leaf.cid), append(parts, leaf)
	}
	ctx, cancel := context.WithTimeout(r.ctx, fetchTimeout)
	defer cancel()
	for i, promise := range ipld.GetNodes(ctx, r.dag, cids) {
		leaf, err := promise.Get(ctx)
		if err != nil && ctx.Err() == nil { // boxo drops the reason if it fetches several blocks
			leaf, err = r.dag.Get(ctx, cids[i])
		}
		if err != nil {
			return errUnread(cids[i], err)
		}
		if err := r.addReady(leaf, parts[i]); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) addReady(leaf ipld.Node, part leafPart) error {
	p, err := r.key.rangeOf(leaf.RawData(), part.from, part.to)
	if err != nil {
		return errUnread(leaf.Cid(), err)
	}
	r.ready = append(r.ready, p)
	return nil
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	n := r.ready[0].take(p)
	if len(r.ready[0].data) == 0 {
		r.ready = r.ready[1:]
	}
	return n, nil
}

// WriteTo implements io.WriterTo. It passes unencrypted leaves to w without copying them.
func (r *reader) WriteTo(w io.Writer) (written int64, err error) {
	for err = r.fill(); err == nil; err = r.fill() {
		n, err := r.ready[0].writeTo(w)
		written += int64(n)
		r.ready = r.ready[1:]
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
	pool.Put(r.buffer)
	if r.isWide {
		r.wide.Release(1)
	}
	r.buffer, r.ready, r.isWide = nil, nil, false
	return nil
}
