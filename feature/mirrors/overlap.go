package mirrors

import (
	"maps"
	"slices"

	"github.com/ipfs/go-cid"
)

// overlap has the blocks that a comparison has read. Its answers follow the plan's claims as they
// change. An unread block counts as different, so a short comparison costs room, and loses nothing.
type overlap struct {
	held      map[cid.Cid]*claim // the plan's
	links     map[cid.Cid][]*piece
	linkCount int
	inSource  map[cid.Cid]bool
	namesakes map[string]cid.Cid // the latest unlisted claim with each label

	// parents has one parent of each known block within a recursive claim. A common block has several,
	// like a licence in each folder, and so says nothing about the origin of a piece.
	parents map[cid.Cid]cid.Cid
	common  map[cid.Cid]bool
	// unsplittable claims count in full.
	unsplittable map[cid.Cid]bool
}

func newOverlap(claims map[cid.Cid]*claim) *overlap {
	return &overlap{held: claims, links: make(map[cid.Cid][]*piece), inSource: make(map[cid.Cid]bool),
		namesakes: make(map[string]cid.Cid), parents: make(map[cid.Cid]cid.Cid),
		common: make(map[cid.Cid]bool), unsplittable: make(map[cid.Cid]bool)}
}

// noteParent notes a link within a recursive claim, and reports whether its target is new.
func (o *overlap) noteParent(child, parent cid.Cid) (isNew bool) {
	isNew = !o.isHeld(child)
	if first, known := o.parents[child]; !known {
		o.parents[child] = parent
	} else if first != parent {
		o.common[child] = true
	}
	return isNew
}

// isHeld reports whether a block was within a recursive claim at the time of the comparison.
func (o *overlap) isHeld(c cid.Cid) bool {
	return o.parents[c].Defined() || o.held[c] != nil && !o.held[c].Direct
}

// isAvailable reports whether a renewal may change a claim, which may be nil.
func (o *overlap) isAvailable(c *claim) bool {
	return c != nil && !c.listed && !c.List && !o.unsplittable[c.Cid]
}

// claimAround returns the available recursive claim that contains a block, or nil.
func (o *overlap) claimAround(c cid.Cid) *claim {
	for c = o.parents[c]; c.Defined(); c = o.parents[c] {
		if around := o.held[c]; o.isAvailable(around) && !around.Direct {
			return around
		}
	}
	return nil
}

// blocksOf returns a block and the known blocks below it.
func (o *overlap) blocksOf(root cid.Cid) map[cid.Cid]bool {
	found := map[cid.Cid]bool{root: true}
	for next := []cid.Cid{root}; len(next) > 0; next = next[1:] {
		for _, link := range o.links[next[0]] {
			if !found[link.Cid] {
				found[link.Cid], next = true, append(next, link.Cid)
			}
		}
	}
	return found
}

// predecessors returns the available claims that share blocks with a piece.
func (o *overlap) predecessors(p *piece) []*claim {
	if p.Direct || p.List {
		return nil
	}
	if around := o.claimAround(p.Cid); around != nil {
		return []*claim{around}
	}
	if len(o.links[p.Cid]) == 0 {
		return nil
	}
	blocks, found := o.blocksOf(p.Cid), make(map[*claim]bool)
	for c := range blocks {
		if o.isAvailable(o.held[c]) {
			found[o.held[c]] = true
		}
		if around := o.claimAround(c); around != nil && !o.common[c] {
			found[around] = true
		}
	}
	if old := o.held[o.namesakes[p.Label]]; o.isAvailable(old) && !old.Direct &&
		o.newCut(blocks).touches(old.Cid) {
		found[old] = true
	}
	return slices.Collect(maps.Keys(found))
}

// cut finds the content of some claims that lies outside a set of blocks.
type cut struct {
	*overlap
	without           map[cid.Cid]bool
	touching, visited map[cid.Cid]bool
	remains           []content
}

func (o *overlap) newCut(without map[cid.Cid]bool) *cut {
	return &cut{overlap: o, without: without, touching: make(map[cid.Cid]bool),
		visited: make(map[cid.Cid]bool)}
}

// remainsOf returns the pins that keep all content of some claims, apart from a set of blocks.
func (o *overlap) remainsOf(claims []*claim, without map[cid.Cid]bool) []content {
	c := o.newCut(without)
	for _, old := range claims {
		c.visited[old.Cid] = !old.Direct
	}
	for _, old := range claims {
		c.keep(old.content)
	}
	return c.remains
}

// touches reports whether the set has a block, or one below it.
func (c *cut) touches(block cid.Cid) bool {
	touches, known := c.touching[block]
	if !known {
		touches = c.without[block] ||
			slices.ContainsFunc(c.links[block], func(link *piece) bool { return c.touches(link.Cid) })
		c.touching[block] = touches
	}
	return touches
}

func (c *cut) keep(part content) {
	if c.without[part.Cid] {
		return
	}
	part.Direct = c.touches(part.Cid)
	c.remains = append(c.remains, part)
	for _, link := range c.links[part.Cid] {
		if !part.Direct || c.visited[link.Cid] {
			continue
		}
		c.visited[link.Cid] = true
		switch own := c.held[link.Cid]; {
		case own == nil || own.Direct:
			c.keep(link.content)
		case !own.dropped.IsZero() && !c.without[own.Cid]: // its time must begin again
			c.remains = append(c.remains, own.content)
		}
	}
}
