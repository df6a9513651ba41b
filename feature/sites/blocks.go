package sites

import (
	"cmp"
	"context"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// These limits end a list of blocks early. The publisher then sends more than it has to.
const (
	maxListedBlocks = 250_000
	listLimit       = 20 * time.Second
)

// Blocks lists the blocks of a name's current version, or of its latest preview if it has none. It
// says nothing about other content, so a caller cannot find out what other accounts store.
func (s *Sites) Blocks(ctx context.Context, address string) (wire.NameBlocks, error) {
	n, err := s.Get(ctx, address)
	if err != nil {
		return wire.NameBlocks{}, err
	}
	list := wire.NameBlocks{Blocks: []string{}}
	v := cmp.Or(n.Current(), n.Versions[0])
	root, err := cid.Decode(v.Cid)
	// A plain name pins nothing. Version 0 has no raw leaves, so a walk would read all its data.
	if err != nil || n.Plain || v.Denied || root.Version() == 0 {
		return list, nil
	}
	list.Base = v.Cid
	walk, cancel := context.WithTimeout(blocks.ForReader(ctx), listLimit)
	defer cancel()
	seen := cid.NewSet()
	visit := func(c cid.Cid) bool { return seen.Len() < maxListedBlocks && seen.Visit(c) }
	links := merkledag.GetLinksDirect(merkledag.NewSession(walk, s.o.DAG))
	err = merkledag.Walk(walk, links, root, visit, merkledag.Concurrent())
	if err != nil && (ctx.Err() != nil || walk.Err() == nil) {
		return wire.NameBlocks{}, err
	}
	for _, c := range seen.Keys() {
		list.Blocks = append(list.Blocks, c.String())
	}
	return list, nil
}
