package files

import (
	"context"
	"errors"
	"slices"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

const (
	// walkWorkers is the number of blocks that are read concurrently.
	walkWorkers = 16
	// maxRemoved bounds how many blocks of the old DAG are read to recognise moved content.
	maxRemoved = 1 << 14
)

// linksOf returns the links of a block. It returns a not-found error if its source does not have
// the block.
type linksOf func(context.Context, cid.Cid) ([]cid.Cid, error)

// dagDiff finds the blocks of a new DAG that are not in an old DAG. It reads both from the top,
// level by level, and skips common parts, so the cost depends on the difference, not on the size.
// It also recognises moved content, except after a very large removal; the result may then have
// extra blocks.
type dagDiff struct {
	old, new linksOf

	added        map[cid.Cid][]cid.Cid // with their links, once they are read
	nextAdded    []cid.Cid             // the next level of added to read
	removed      map[cid.Cid]struct{}
	nextRemoved  []cid.Cid // the next level of removed to read
	inconclusive bool
	gaps         []cid.Cid // up to maxGaps blocks of the new DAG that were not found
}

// find returns the difference, parents first. It leaves out blocks that no peer has, with
// everything below them. The error is errInconclusive when a block was not found but some peer may
// have it.
func (d *dagDiff) find(ctx context.Context, base, next cid.Cid) ([]cid.Cid, error) {
	if base == next {
		return nil, nil
	}
	d.added = map[cid.Cid][]cid.Cid{next: nil}
	d.nextAdded = []cid.Cid{next}
	d.removed = map[cid.Cid]struct{}{base: {}}
	d.nextRemoved = []cid.Cid{base}
	var order []cid.Cid
	for len(d.nextAdded) > 0 {
		below, err := d.descend(ctx)
		if err != nil {
			return nil, err
		}
		present, err := d.load(ctx)
		if err != nil {
			return nil, err
		}
		order = append(order, present...)
		d.follow(present, below)
	}
	order = slices.DeleteFunc(order, func(c cid.Cid) bool { _, still := d.added[c]; return !still })
	if d.inconclusive {
		return order, errInconclusive
	}
	return order, nil
}

// descend records the next level of the old DAG, and returns it.
func (d *dagDiff) descend(ctx context.Context) (below []cid.Cid, err error) {
	if len(d.removed) > maxRemoved {
		return nil, nil
	}
	for _, c := range d.nextRemoved {
		links, err := d.old(ctx, c)
		// Without the links of an old block, the difference only gets larger.
		if err != nil && !ipld.IsNotFound(err) && !errors.Is(err, packs.ErrCannotRead) {
			return nil, err
		}
		for _, l := range links {
			if _, seen := d.removed[l]; seen {
				continue
			}
			d.removed[l] = struct{}{}
			below = append(below, l)
			d.forget(l)
		}
	}
	return below, nil
}

// forget removes a block of the old DAG from the difference, with everything below it.
func (d *dagDiff) forget(c cid.Cid) {
	links, ok := d.added[c]
	if !ok {
		return
	}
	delete(d.added, c)
	for _, l := range links {
		d.forget(l)
	}
}

// load reads one level of the new DAG, and returns the blocks that exist.
func (d *dagDiff) load(ctx context.Context) ([]cid.Cid, error) {
	d.nextAdded = slices.DeleteFunc(d.nextAdded, func(c cid.Cid) bool {
		_, still := d.added[c]
		return !still
	})
	links := make([][]cid.Cid, len(d.nextAdded))
	errs := make([]error, len(d.nextAdded))
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(walkWorkers)
	loop := loops.Of(ctx)
	for i, c := range d.nextAdded {
		g.Go(func() error {
			links[i], errs[i] = d.new(gctx, c)
			loop.Advance()
			if ipld.IsNotFound(errs[i]) || errors.Is(errs[i], errInconclusive) {
				return nil
			}
			return errs[i]
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	present := make([]cid.Cid, 0, len(d.nextAdded))
	for i, c := range d.nextAdded {
		if errs[i] != nil {
			d.inconclusive = d.inconclusive || errors.Is(errs[i], errInconclusive)
			delete(d.added, c)
			if len(d.gaps) < maxGaps {
				d.gaps = append(d.gaps, c)
			}
			continue
		}
		d.added[c] = links[i]
		present = append(present, c)
	}
	return present, nil
}

// follow computes the next levels: blocks of the new DAG that are not known in the old one, and
// blocks of the old one that are not common.
func (d *dagDiff) follow(present, below []cid.Cid) {
	common := make(map[cid.Cid]struct{})
	d.nextAdded = nil
	for _, c := range present {
		for _, l := range d.added[c] {
			if _, old := d.removed[l]; old {
				common[l] = struct{}{}
				continue
			}
			if _, seen := d.added[l]; !seen {
				d.added[l] = nil
				d.nextAdded = append(d.nextAdded, l)
			}
		}
	}
	d.nextRemoved = slices.DeleteFunc(below, func(c cid.Cid) bool { _, is := common[c]; return is })
}
