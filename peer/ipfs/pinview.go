package ipfs

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ipfs/boxo/ipld/merkledag"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/dags"
)

// This file is the read-only half of kubo's pinner over any source of pins. With it the cluster's
// pinset and a node's local pins return the same results.

// PinSnapshot is a snapshot of the recursive and direct pins.
type PinSnapshot interface {
	// Get returns the pin of c itself. Its mode is NotPinned if there is none.
	Get(ctx context.Context, c cid.Cid) (pin.Pinned, error)
	// Each calls f for every pin. It stops with f's error when f fails.
	Each(ctx context.Context, f func(pin.Pinned) error) error
}

// PinView answers queries about pins like boxo's dspinner, and implements that part of
// [pin.Pinner]. It finds indirect pins through the DAG.
type PinView struct {
	Open func(context.Context) (PinSnapshot, error) // returns the current pins
	DAG  ipld.DAGService
	// Closing this channel ends the streams. It may be nil.
	Closing <-chan struct{}
}

// IsPinned reports whether c is pinned, and how: recursive, direct, or through the returned CID of
// a recursive pin above it.
func (v PinView) IsPinned(ctx context.Context, c cid.Cid) (string, bool, error) {
	return v.IsPinnedWithType(ctx, c, pin.Any)
}

// IsPinnedWithType is IsPinned for one kind of pin.
func (v PinView) IsPinnedWithType(ctx context.Context, c cid.Cid,
	mode pin.Mode) (string, bool, error) {
	found, err := v.CheckIfPinnedWithType(ctx, mode, false, c)
	if err != nil || !found[0].Pinned() {
		return "", false, err
	}
	if found[0].Mode == pin.Indirect {
		return found[0].Via.String(), true, nil
	}
	text, _ := pin.ModeToString(found[0].Mode)
	return text, true, nil
}

// CheckIfPinned reports how the block of each CID is pinned, comparing only hashes. Kubo calls it
// before it removes blocks, which it lists under different CIDs than the pins use.
func (v PinView) CheckIfPinned(ctx context.Context, cids ...cid.Cid) ([]pin.Pinned, error) {
	return v.check(ctx, pin.Any, false, func(c cid.Cid) string { return string(c.Hash()) }, cids)
}

// CheckIfPinnedWithType is CheckIfPinned for one kind of pin, with names if names is set. A
// recursive pin is never also indirect, a direct one may be. The results have the order of cids,
// with indirect and missing pins last.
func (v PinView) CheckIfPinnedWithType(ctx context.Context, mode pin.Mode, names bool,
	cids ...cid.Cid) ([]pin.Pinned, error) {
	return v.check(ctx, mode, names, cid.Cid.KeyString, cids)
}

// check finds indirect pins by a key, which is the same for CIDs that count as equal.
func (v PinView) check(ctx context.Context, mode pin.Mode, names bool, key func(cid.Cid) string,
	cids []cid.Cid) ([]pin.Pinned, error) {
	switch mode {
	case pin.Recursive, pin.Direct, pin.Indirect, pin.Any, pin.Internal:
	default:
		return nil, fmt.Errorf("invalid Pin Mode '%d', must be one of {%d, %d, %d, %d, %d}",
			mode, pin.Direct, pin.Indirect, pin.Recursive, pin.Internal, pin.Any)
	}
	pins, err := v.Open(ctx)
	if err != nil {
		return nil, err
	}
	result := make([]pin.Pinned, 0, len(cids))
	search := make(cidsByKey) // CIDs that may be pinned indirectly
	for _, c := range cids {
		found, err := pins.Get(ctx, c)
		if err != nil {
			return nil, err
		}
		if !names {
			found.Name = ""
		}
		switch {
		case mode == pin.Indirect && found.Mode != pin.Recursive, mode == pin.Any && !found.Pinned():
			if same := search[key(c)]; !slices.Contains(same, c) {
				search[key(c)] = append(same, c)
			}
			continue
		case mode != pin.Any && found.Mode != mode:
			found = pin.Pinned{Key: c, Mode: pin.NotPinned}
		}
		result = append(result, found)
	}
	return v.appendIndirect(ctx, pins, key, search, result)
}

type cidsByKey map[string][]cid.Cid

// take removes the CIDs of a key and returns a result for each.
func (k cidsByKey) take(key string, how pin.Pinned) (results []pin.Pinned) {
	for _, c := range k[key] {
		how.Key = c
		results = append(results, how)
	}
	delete(k, key)
	return results
}

// appendIndirect searches for the CIDs below all recursive pins, and appends a result for each.
func (v PinView) appendIndirect(ctx context.Context, pins PinSnapshot, key func(cid.Cid) string,
	search cidsByKey, result []pin.Pinned) ([]pin.Pinned, error) {
	if len(search) == 0 {
		return result, nil
	}
	var visits dags.Visits
	defer visits.Close()
	var mu sync.Mutex // of search and result, during a walk
	getLinks := merkledag.GetLinksWithDAG(v.DAG)
	err := pins.Each(ctx, func(root pin.Pinned) error {
		if len(search) == 0 {
			return nil
		}
		if root.Mode != pin.Recursive {
			if same := search[key(root.Key)]; len(same) > 0 && !slices.Contains(same, root.Key) {
				result = append(result, search.take(key(root.Key), pin.Pinned{Mode: root.Mode})...)
			}
			return nil
		}
		return visits.WalkParallel(ctx, []*ipld.Link{{Cid: root.Key}}, dags.AtMost(fetchWorkers,
			func(ctx context.Context, c cid.Cid) ([]*ipld.Link, error) {
				mu.Lock()
				searching := len(search) > 0
				result = append(result, search.take(key(c), pin.Pinned{Mode: pin.Indirect, Via: root.Key})...)
				mu.Unlock()
				if !searching {
					return nil, nil
				}
				return getLinks(ctx, c)
			}))
	})
	if err != nil {
		return nil, err
	}
	for k := range search {
		result = append(result, search.take(k, pin.Pinned{Mode: pin.NotPinned})...)
	}
	return result, nil
}

// RecursiveKeys streams the recursive pins, with names if detailed.
func (v PinView) RecursiveKeys(ctx context.Context, detailed bool) <-chan pin.StreamedPin {
	return v.stream(ctx, pin.Recursive, detailed)
}

// DirectKeys streams the direct pins, with names if detailed.
func (v PinView) DirectKeys(ctx context.Context, detailed bool) <-chan pin.StreamedPin {
	return v.stream(ctx, pin.Direct, detailed)
}

// InternalPins streams nothing, because the pins are stored outside IPFS.
func (v PinView) InternalPins(context.Context, bool) <-chan pin.StreamedPin {
	none := make(chan pin.StreamedPin)
	close(none)
	return none
}

// stream ends when ctx does. The last entry then has the error, as in boxo's pinner.
func (v PinView) stream(ctx context.Context, mode pin.Mode, detailed bool) <-chan pin.StreamedPin {
	out := make(chan pin.StreamedPin, 1)
	go func() {
		defer close(out)
		send := func(s pin.StreamedPin) error {
			select {
			case out <- s:
				return nil
			case <-v.Closing:
				return pin.ErrClosed
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		err := v.each(ctx, mode, func(found pin.Pinned) error {
			if !detailed {
				found.Name = ""
			}
			return send(pin.StreamedPin{Pin: found})
		})
		last := pin.StreamedPin{Err: err}
		if err == nil || send(last) == nil {
			return
		}
		select { // a reader that still listens gets the error
		case out <- last:
		default:
		}
	}()
	return out
}

func (v PinView) each(ctx context.Context, mode pin.Mode, f func(pin.Pinned) error) error {
	pins, err := v.Open(ctx)
	if err != nil {
		return err
	}
	return pins.Each(ctx, func(found pin.Pinned) error {
		if found.Mode != mode {
			return nil
		}
		return f(found)
	})
}
