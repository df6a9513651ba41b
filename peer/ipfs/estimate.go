package ipfs

import (
	"context"
	"errors"
	"fmt"
	"math/bits"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// maxTrustedLinkSize is the largest size in a link that EstimateSize does not check. It includes
// every leaf.
const maxTrustedLinkSize = 2 << 20

// EstimateSize estimates the bytes of a pin's distinct blocks; 0: unknown, because blocks are not
// local. Unlike Size it reads no leaves, and trusts the sizes in links to small subtrees. Those may
// be wrong, so the result serves for choosing holders, but not for quotas.
func (p *LocalPins) EstimateSize(ctx context.Context, pin clusterapi.Pin) (uint64, error) {
	return p.EstimateSizeWith(ctx, pin, nil)
}

// RecordedSize returns the size that the pinset has for a recursive pin; 0: none.
type RecordedSize func(context.Context, cid.Cid) (uint64, error)

// errMayHaveDrifted ends an estimate that rests on recorded sizes.
var errMayHaveDrifted = errors.New("the estimate may count blocks twice")

// EstimateSizeWith is EstimateSize, but takes the recorded size of a linked local pin instead of
// reading its blocks.
//
// Such a pin may share blocks with the rest, which then count twice, and the entries of a log would
// inherit each other's errors. So it reads all blocks whenever the sum passes a power of two,
// unless only the root is new. That bounds the error, and costs each new byte a constant time.
func (p *LocalPins) EstimateSizeWith(ctx context.Context, pin clusterapi.Pin,
	recorded RecordedSize) (uint64, error) {
	ctx = blocks.CacheOnly(ctx) // a cached block stays cached
	e := estimate{pins: p, direct: pin.MaxDepth == 0, recorded: recorded, visits: p.newVisits()}
	defer e.visits.Close()
	e.visits.AnyVersion = true
	err := e.visits.Walk(ctx, pin.Cid.Cid, func(c cid.Cid) ([]cid.Cid, error) {
		links, err := e.visit(ctx, c)
		if err == nil && e.mayHaveDrifted() {
			err = errMayHaveDrifted
		}
		return links, err
	})
	switch {
	case errors.Is(err, errMayHaveDrifted):
		return p.EstimateSize(ctx, pin)
	case ipld.IsNotFound(err):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("estimate the size of %s: %w", pin.Cid, err)
	}
	return max(1, e.bytes), nil
}

// estimate is the state of one call of EstimateSizeWith.
type estimate struct {
	pins     *LocalPins
	direct   bool
	recorded RecordedSize // may be nil
	visits   *dags.Visits

	bytes   uint64
	root    uint64 // the bytes of the root block
	largest uint64 // the largest recorded size among the bytes
}

func (e *estimate) mayHaveDrifted() bool {
	return e.largest > 0 && e.bytes > e.root+e.largest && bits.Len64(e.bytes) > bits.Len64(e.largest)
}

// visit counts a block, and the links whose sizes are known. It returns the other links.
func (e *estimate) visit(ctx context.Context, c cid.Cid) (unknown []cid.Cid, err error) {
	if c.Type() == cid.Raw || e.direct {
		size, err := e.pins.node.Blockstore.GetSize(ctx, c)
		e.bytes += uint64(max(0, size))
		return nil, err
	}
	node, err := e.pins.local.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	if e.bytes == 0 {
		e.root = uint64(len(node.RawData()))
	}
	e.bytes += uint64(len(node.RawData()))
	for _, link := range node.Links() {
		if link.Size == 0 || link.Size > maxTrustedLinkSize {
			unknown = append(unknown, link.Cid)
		} else if added, err := e.visits.Add(link.Cid); err != nil {
			return nil, err
		} else if added {
			e.bytes += link.Size
		}
	}
	return unknown, e.countPins(ctx, unknown)
}

// countPins counts the links that are pins with recorded sizes, and marks them as visited. The
// links of those pins are part of their sizes, so an entry may link to several earlier ones.
func (e *estimate) countPins(ctx context.Context, links []cid.Cid) error {
	var sizes map[cid.Cid]uint64
	for _, c := range links {
		size, err := e.recordedSize(ctx, c)
		if err != nil {
			return err
		}
		if size == 0 {
			continue
		}
		if err := e.skipLinksOf(ctx, c); err != nil {
			return err
		}
		if sizes == nil {
			sizes = make(map[cid.Cid]uint64)
		}
		sizes[c] = size
	}
	for c, size := range sizes {
		if added, err := e.visits.Add(c); err != nil {
			return err
		} else if added {
			e.bytes += size
			e.largest = max(e.largest, size)
		}
	}
	return nil
}

// recordedSize returns 0 unless c is a recursive local pin that may have links.
func (e *estimate) recordedSize(ctx context.Context, c cid.Cid) (uint64, error) {
	if e.recorded == nil || c.Type() == cid.Raw {
		return 0, nil
	}
	if status, err := e.pins.Status(ctx, c); status != clusterapi.IPFSPinStatusRecursive {
		return 0, err
	}
	return e.recorded(ctx, c)
}

func (e *estimate) skipLinksOf(ctx context.Context, c cid.Cid) error {
	node, err := e.pins.local.Get(ctx, c)
	if err != nil {
		return err
	}
	for _, link := range node.Links() {
		if _, err := e.visits.Add(link.Cid); err != nil {
			return err
		}
	}
	return nil
}
