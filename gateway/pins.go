package gateway

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	"github.com/maypok86/otter/v2"
	"github.com/multiformats/go-multihash"
)

// maxCachedRoots is the number of roots whose kind a gateway caches.
const maxCachedRoots = 10_000

// Pins has the cluster's pins, as far as this peer has applied them.
type Pins interface {
	// IsPin reports whether either version of a CID is a pin. A private object's pin is none.
	IsPin(ctx context.Context, c cid.Cid) (bool, error)
	// Applied returns a number that changes after each change of the pins.
	Applied() uint64
	// CatchUp waits until this peer has all acknowledged pins, or has lost the cluster.
	CatchUp(ctx context.Context) error
}

// rootCache caches decoded roots, and whether they are pins. A cached file then costs one lookup in
// memory, until the cluster's state changes.
type rootCache struct {
	pins   Pins
	byText *otter.Cache[string, *knownRoot]
}

// knownRoot is a decoded root.
type knownRoot struct {
	cid    cid.Cid
	inline bool // the CID contains its block
	// checked is 1 + Pins.Applied before the last lookup, negated if the root was no pin.
	checked atomic.Int64
}

func newRootCache(pins Pins) rootCache {
	return rootCache{pins, otter.Must(&otter.Options[string, *knownRoot]{
		MaximumSize: maxCachedRoots, Executor: func(work func()) { work() }})} // without goroutines
}

func (c rootCache) decode(text string) (*knownRoot, error) {
	if root, ok := c.byText.GetIfPresent(text); ok {
		return root, nil
	}
	decoded, err := cid.Decode(text)
	if err != nil {
		return nil, err
	}
	root := &knownRoot{cid: decoded, inline: decoded.Prefix().MhType == multihash.IDENTITY}
	c.byText.Set(strings.Clone(text), root)
	return root, nil
}

func (c rootCache) isPin(ctx context.Context, root *knownRoot) (bool, error) {
	now := 1 + int64(c.pins.Applied()) // first, so that a concurrent change outdates the result
	if checked := root.checked.Load(); checked == now || checked == -now {
		return checked > 0, nil
	}
	pinned, err := c.pins.IsPin(ctx, root.cid)
	if err != nil {
		return false, err
	}
	if !pinned {
		now = -now
	}
	root.checked.Store(now)
	return pinned, nil
}
