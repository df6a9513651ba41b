package limits

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"slices"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

// car streams a whole DAG as a CAR, block by block, in a depth-first walk. The time grows with the
// number of blocks, whatever the depth. The memory for seen blocks comes from a budget.
type car struct {
	ctx   context.Context
	from  *backend
	nodes ipld.NodeGetter
	head  io.ReadCloser // the CAR of the path and the last block on it
	in    *bufio.Reader // reads head; nil after its end
	root  cid.Cid       // the last block on the path

	pending  []cid.Cid              // remaining links of the blocks above; the last one is next
	seen     map[[2]uint64]struct{} // nil: a block may come more than once
	seeds    [2]maphash.Seed
	reserved int64 // share of backend.cids

	out []byte // output that has not been read yet
	err error
}

func newCAR(ctx context.Context, from *backend, head io.ReadCloser, root cid.Cid,
	duplicates bool) *car {
	c := &car{ctx: ctx, from: from, nodes: merkledag.NewDAGService(from.blocks).Session(ctx),
		head: head, in: bufio.NewReader(head), root: root}
	if !duplicates {
		c.seen = make(map[[2]uint64]struct{})
		c.seeds = [2]maphash.Seed{maphash.MakeSeed(),
			maphash.MakeSeed()}
	}
	return c
}

// Read implements io.Reader.
func (c *car) Read(p []byte) (int, error) {
	for len(c.out) == 0 {
		if c.err != nil {
			return 0, c.err
		}
		c.err = c.next()
		if c.err != nil && !errors.Is(c.err, io.EOF) {
			Abort(c.ctx, http.StatusBadGateway, c.err)
		}
	}
	n := copy(p, c.out)
	c.out = c.out[n:]
	return n, nil
}

// Close implements io.Closer.
func (c *car) Close() error {
	c.from.cids.Release(c.reserved)
	c.reserved = 0
	return c.head.Close()
}

// next produces the next section, or none if the block was already sent.
func (c *car) next() error {
	if c.in != nil {
		return c.copyHead()
	}
	last := len(c.pending) - 1
	if last < 0 {
		return io.EOF
	}
	id := c.pending[last]
	c.pending = c.pending[:last]
	c.from.cids.Release(1)
	c.reserved--
	return c.visit(id)
}

// copyHead copies a section of the head. The first one is the CAR's header. After the last one the
// walk begins. This process writes the head from stored blocks, so its lengths need no limit.
func (c *car) copyHead() error {
	length, err := binary.ReadUvarint(c.in)
	if errors.Is(err, io.EOF) {
		c.in = nil
		_, err := c.expand(c.root)
		return err
	}
	if err != nil {
		return fmt.Errorf("read the length of a section: %w", err)
	}
	out := binary.AppendUvarint(make([]byte, 0, length+binary.MaxVarintLen64), length)
	start := len(out)
	out = out[:start+int(length)]
	if _, err := io.ReadFull(c.in, out[start:]); err != nil {
		return fmt.Errorf("read a section: %w", err)
	}
	c.out = out
	if _, id, err := cid.CidFromBytes(out[start:]); err == nil { // the header has none
		_, err = c.isNew(id)
		return err
	}
	return nil
}

// visit sends a block unless it was sent before, and continues with its links.
func (c *car) visit(id cid.Cid) error {
	if isNew, err := c.isNew(id); err != nil || !isNew {
		return err
	}
	raw, err := c.expand(id)
	if err == nil && id.Prefix().MhType != multihash.IDENTITY {
		c.out = binary.AppendUvarint(make([]byte, 0, len(raw)+id.ByteLen()+binary.MaxVarintLen64),
			uint64(len(raw)+id.ByteLen()))
		c.out = append(append(c.out, id.Bytes()...), raw...)
	}
	return err
}

// expand returns a block, and makes its links the next ones of the walk.
func (c *car) expand(id cid.Cid) ([]byte, error) {
	node, err := c.nodes.Get(c.ctx, id)
	if err != nil {
		return nil, err
	}
	links := node.Links()
	for _, link := range slices.Backward(links) {
		c.pending = append(c.pending, link.Cid)
	}
	return node.RawData(), c.reserve(int64(len(links)))
}

// isNew reports whether a block is new, and records it.
func (c *car) isNew(id cid.Cid) (bool, error) {
	if c.seen == nil {
		return true, nil
	}
	key := id.KeyString()
	sum := [2]uint64{maphash.String(c.seeds[0], key), maphash.String(c.seeds[1], key)}
	if _, before := c.seen[sum]; before {
		return false, nil
	}
	c.seen[sum] = struct{}{}
	return true, c.reserve(1)
}

func (c *car) reserve(n int64) error {
	if !c.from.cids.TryAcquire(n) {
		return errors.New("this gateway is streaming too many blocks already")
	}
	c.reserved += n
	return nil
}
