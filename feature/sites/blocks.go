package sites

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// These limits end a list of blocks early. The publisher then sends more than it has to.
const (
	maxListedBlocks = 250_000
	listTimeout     = 20 * time.Second
)

// Blocks lists the blocks of a name's current version, or of its latest preview if it has none. It
// says nothing about other content, so a caller cannot find out what other accounts store.
//
// With positions it lists only the links of those blocks, and reads only the blocks above them.
func (s *Sites) Blocks(ctx context.Context, address string,
	positions ...string) (api.NameBlocks, error) {
	n, err := s.Get(ctx, address)
	if err != nil {
		return api.NameBlocks{}, err
	}
	list := api.NameBlocks{Blocks: []string{}}
	v := cmp.Or(n.Current(), n.Versions[0])
	root, err := cid.Decode(v.Cid)
	// A plain name pins nothing. Version 0 has no raw leaves, so a walk would read all its data.
	if err != nil || n.Plain || v.Denied || root.Version() == 0 {
		return list, nil
	}
	list.Base = v.Cid
	walk, cancel := context.WithTimeout(blocks.ForReader(ctx), listTimeout)
	defer cancel()
	if len(positions) > 0 {
		list.Links, err = s.linksAt(walk, root, positions)
		return list, err
	}
	seen := cid.NewSet()
	visit := func(c cid.Cid) bool { return seen.Len() < maxListedBlocks && seen.Visit(c) }
	links := merkledag.GetLinksDirect(merkledag.NewSession(walk, s.o.DAG))
	err = merkledag.Walk(walk, links, root, visit, merkledag.Concurrent())
	if err != nil && (ctx.Err() != nil || walk.Err() == nil) {
		return api.NameBlocks{}, err
	}
	for _, c := range seen.Keys() {
		list.Blocks = append(list.Blocks, c.String())
	}
	return list, nil
}

// linksAt returns the links at each position below a root. It ends early at the limits of a list.
func (s *Sites) linksAt(ctx context.Context, root cid.Cid,
	positions []string) (all [][]string, _ error) {
	reader := linkReader{merkledag.NewSession(ctx, s.o.DAG), make(map[cid.Cid][]*ipld.Link)}
	listed := 0
	for _, position := range positions {
		links, err := reader.at(ctx, root, position)
		if err != nil && (all == nil || ctx.Err() == nil) {
			return nil, err
		}
		if err != nil || listed >= maxListedBlocks {
			break
		}
		cids := make([]string, len(links))
		for i, link := range links {
			cids[i] = link.Cid.String()
		}
		all = append(all, cids)
		listed += len(cids)
	}
	return all, nil
}

// linkReader reads the links of each block once.
type linkReader struct {
	dag  ipld.NodeGetter
	read map[cid.Cid][]*ipld.Link
}

// at returns the links of the block at a position, see api.RootPosition.
func (r linkReader) at(ctx context.Context, root cid.Cid, position string) ([]*ipld.Link, error) {
	links := []*ipld.Link{{Cid: root}}
	for step := range strings.SplitSeq(position, ".") {
		i, err := strconv.Atoi(step)
		if err != nil || i < 0 || i >= len(links) {
			return nil, invalid("at: the version %s has no block at the position %.100q", root, position)
		}
		c := links[i].Cid
		if _, known := r.read[c]; !known {
			if r.read[c], err = merkledag.GetLinksDirect(r.dag)(ctx, c); err != nil {
				return nil, fmt.Errorf("read block %s of the version %s: %w", c, root, err)
			}
		}
		links = r.read[c]
	}
	return links, nil
}
