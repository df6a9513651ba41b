package mirrors

import (
	"context"
	"math"
	"slices"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
)

// This file reads the blocks in which the unlisted claims and the missing pieces differ. Blocks
// with the same label on both sides are read first. Any other read is a guess, which finds moved
// and unnamed content.

const (
	// One side may guess minGuesses blocks in a round, and guessFactor more for each unmatched block
	// of the other side.
	minGuesses, guessFactor = 256, 4
	// maxGuessBytes bounds all guesses of one side, as does twice the size of the unlisted claims.
	maxGuessBytes = 64 << 20
	// maxRounds bounds the depth of a comparison.
	maxRounds = 1000
	// leafOverhead is more than UnixFS adds to a chunk, and less than a link.
	leafOverhead = 32
)

// side is the old or the new version in a comparison.
type side struct {
	unread     []*piece
	labels     map[string]bool
	guessBytes int64 // that are left
}

func (s *side) add(p *piece) {
	s.unread, s.labels[p.Label] = append(s.unread, p), p.Label != ""
}

// take removes and returns the unread blocks that may have links, and that match.
func (s *side) take(match func(*piece) bool) (taken []*piece) {
	s.unread = slices.DeleteFunc(s.unread, func(p *piece) bool {
		if p.leaf || isRaw(p.Cid) || !match(p) {
			return false
		}
		taken = append(taken, p)
		return true
	})
	return taken
}

// comparison builds an overlap.
type comparison struct {
	*plan
	*overlap
	old, next side
	unchanged map[cid.Cid]bool // the links of the old version's opened blocks, unless they are above
	above     map[string]bool  // the labels of the blocks that lead to unlisted claims
	beside    map[cid.Cid]bool // the links of the new blocks that also link to held content
	bytesLeft int64
}

// compare returns the content that the missing pieces share with the unlisted claims, or nil.
func (p *plan) compare(ctx context.Context) (*overlap, error) {
	unlisted := p.claimsWith(func(c *claim) bool { return !c.listed && !c.List })
	if len(unlisted) == 0 || len(p.missing) == 0 {
		return nil, nil
	}
	c := comparison{plan: p, overlap: newOverlap(p.claims), unchanged: make(map[cid.Cid]bool),
		old: side{labels: make(map[string]bool)}, next: side{labels: make(map[string]bool)},
		beside: make(map[cid.Cid]bool), above: make(map[string]bool),
		bytesLeft: 2 * (p.bounds.readBytes + int64(p.used))}
	defer func(before int64) { p.bytesRead = before }(p.bytesRead)
	c.addOld(unlisted)
	c.addNext()
	for range maxRounds {
		if more, err := c.round(ctx); err != nil || !more {
			return c.overlap, err
		}
	}
	return c.overlap, nil
}

// addOld begins with the claims that have just left the source. A dropped claim is read only if a
// new block has its label, as after a refresh by release 0.6.
func (c *comparison) addOld(unlisted []*claim) {
	slices.SortFunc(unlisted, leastWantedFirst)
	var bytes uint64
	for _, old := range unlisted {
		if old.Label != "" {
			c.namesakes[old.Label], c.old.labels[old.Label] = old.Cid, true
		}
		if old.dropped.IsZero() {
			c.old.add(&piece{content: old.content})
			c.noteAbove(old.Label)
			bytes += old.cost()
		}
	}
	c.old.guessBytes = int64(min(2*bytes, maxGuessBytes))
	c.next.guessBytes = c.old.guessBytes
}

// noteAbove notes the blocks above a claim. A mirror that became full may have no claim on one.
func (c *comparison) noteAbove(label string) {
	for i, char := range label {
		if char == '/' {
			c.above[label[:i]] = true
		}
	}
}

func (c *comparison) addNext() {
	for _, held := range c.claims {
		if held.listed && held.Direct {
			c.noteLabel(held.Label)
		}
	}
	for _, p := range c.missing {
		if p.Direct || p.List {
			c.noteLabel(p.Label)
		} else {
			c.see(p)
		}
	}
}

// noteLabel notes a label of the new version.
func (c *comparison) noteLabel(label string) {
	old := c.claims[c.namesakes[label]]
	if old != nil && !old.dropped.IsZero() && !old.Direct && !c.next.labels[label] {
		c.old.add(&piece{content: old.content})
	}
	c.next.labels[label] = label != ""
}

// see notes a block of the new version, and the known blocks below it.
func (c *comparison) see(p *piece) {
	if c.inSource[p.Cid] {
		return
	}
	if c.o.DeniesBlock(p.Cid) {
		c.denied[p.Cid] = true
		return
	}
	c.inSource[p.Cid] = true
	c.noteLabel(p.Label)
	links, isRead := c.links[p.Cid]
	if !isRead {
		c.next.add(p)
	}
	for _, link := range links {
		c.see(link)
	}
}

// round reads some blocks of both sides. It reports whether there were any.
func (c *comparison) round(ctx context.Context) (more bool, _ error) {
	c.old.unread = slices.DeleteFunc(c.old.unread, func(p *piece) bool { return c.inSource[p.Cid] })
	c.next.unread = slices.DeleteFunc(c.next.unread, func(p *piece) bool { return c.isHeld(p.Cid) })
	old := c.old.take(func(p *piece) bool { return p.Direct || c.next.labels[p.Label] })
	next := c.next.take(func(p *piece) bool { return c.claims[p.Cid] != nil || c.old.labels[p.Label] })
	oldBytes, nextBytes := &c.bytesLeft, &c.bytesLeft
	if len(old)+len(next) == 0 {
		old, next = c.guesses()
		oldBytes, nextBytes = &c.old.guessBytes, &c.next.guessBytes
	}
	if err := c.readWithin(ctx, oldBytes, old, c.readOld); err != nil {
		return false, err
	}
	next = slices.DeleteFunc(next, func(p *piece) bool { return c.isHeld(p.Cid) })
	return len(old)+len(next) > 0, c.readWithin(ctx, nextBytes, next, c.readNext)
}

// guesses returns the unmatched blocks of each side, unless they are too many. A partial mirror
// cannot always tell new content from content beyond its part, and then guesses only beside held
// blocks.
func (c *comparison) guesses() (old, next []*piece) {
	oldCount, nextCount := len(c.old.unread), len(c.next.unread)
	if oldCount == 0 || nextCount == 0 {
		return nil, nil
	}
	next = c.next.take(func(p *piece) bool {
		return !c.unchanged[p.Cid] || c.record.Totals.Waiting > 0
	})
	if len(next) > minGuesses+guessFactor*oldCount {
		next = slices.DeleteFunc(next, func(p *piece) bool { return !c.beside[p.Cid] })
	}
	if len(next) > minGuesses+guessFactor*oldCount {
		next = nil
	}
	if oldCount <= minGuesses+guessFactor*nextCount && c.old.guessBytes > 0 {
		old = c.old.take(func(*piece) bool { return true })
	}
	return old, next
}

// readWithin calls read for groups of blocks, while bytes are left.
func (c *comparison) readWithin(ctx context.Context, bytesLeft *int64, all []*piece,
	read func(context.Context, []*piece) ([]ipld.Node, error)) error {
	for some := range slices.Chunk(all, readWorkers) {
		if *bytesLeft <= 0 || c.linkCount > 4*c.bounds.pieces {
			break
		}
		nodes, err := read(ctx, some)
		if err != nil {
			return err
		}
		for _, node := range nodes {
			if node != nil {
				*bytesLeft -= int64(len(node.RawData()))
			}
		}
	}
	return context.Cause(ctx)
}

// readOld reads stored blocks. A block that no member sends counts as a leaf.
func (c *comparison) readOld(ctx context.Context, some []*piece) ([]ipld.Node, error) {
	nodes := syncs.Parallel(some, func(p *piece) ipld.Node {
		node, _ := c.reader.getWith(ctx, p.Cid, withoutSearch(func(lateBlock) {}))
		return node
	})
	for i, p := range some {
		if p.leaf = nodes[i] == nil || len(nodes[i].Links()) == 0; p.leaf {
			c.old.add(p) // it is still unmatched
			continue
		}
		for _, link := range c.noteLinks(p, nodes[i]) {
			if p.Direct {
				c.unchanged[link.Cid] = !c.above[link.Label]
			} else if c.noteParent(link.Cid, p.Cid) {
				c.old.add(link)
			}
		}
	}
	return nodes, context.Cause(ctx)
}

func (c *comparison) readNext(ctx context.Context, some []*piece) ([]ipld.Node, error) {
	nodes, err := c.readAll(ctx, some, math.MaxInt64)
	for i, node := range nodes {
		if node == nil {
			continue
		}
		if len(node.Links()) == 0 { // it is still unmatched
			c.next.add(&piece{content: some[i].content, leaf: true})
		}
		links := c.noteLinks(some[i], node)
		shares := slices.ContainsFunc(links, func(link *piece) bool { return c.isHeld(link.Cid) })
		for _, link := range links {
			if c.see(link); shares && !c.isHeld(link.Cid) {
				c.beside[link.Cid] = true
			}
		}
	}
	return nodes, err
}

// noteLinks stores the links of a block. It marks the chunks of a file, which need not be read.
func (c *comparison) noteLinks(p *piece, node ipld.Node) []*piece {
	_, links := p.open(node)
	if file, err := unixfs.ExtractFSNode(node); err == nil && file.NumChildren() == len(links) {
		for i, link := range links {
			link.leaf = link.Size-file.BlockSize(i) < leafOverhead
		}
	}
	c.links[p.Cid] = links
	c.linkCount += len(links)
	return links
}
