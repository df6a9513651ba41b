package ipfs

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// MissingError reports a block that a fetch from members only has not found.
type MissingError struct {
	Cid cid.Cid
	// Asked is the number of storing members that were reachable throughout the fetch.
	Asked int
}

// Error implements error.
func (e *MissingError) Error() string { return fmt.Sprintf("no member has sent block %s", e.Cid) }

// ReachableMembers counts the other storing members that a fetch would ask now.
func (p *LocalPins) ReachableMembers() int {
	members, err := Members(p.node)
	if err != nil {
		return 0
	}
	return members.Reachable()
}

// reportMissing returns a downloader for one fetch, which fails with a MissingError at once.
func (p *LocalPins) reportMissing() exchange.Downloader {
	before := p.ReachableMembers()
	return func(_ context.Context, c cid.Cid, _ exchange.Sources) (block.Block, error) {
		return nil, &MissingError{Cid: c, Asked: min(before, p.ReachableMembers())}
	}
}

// missingBlocks sums up the MissingErrors of a walk. It names a random block, so that a lost block
// does not hide the others in every walk.
type missingBlocks struct {
	mu     sync.Mutex
	count  int
	sample MissingError
}

func (m *missingBlocks) add(e *MissingError) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.count++
	if m.count == 1 || e.Asked < m.sample.Asked {
		m.sample.Asked = e.Asked
	}
	if rand.IntN(m.count) == 0 {
		m.sample.Cid = e.Cid
	}
}

// err returns nil if no block is missing. The walk must have ended.
func (m *missingBlocks) err() error {
	if m.count == 0 {
		return nil
	}
	return new(m.sample)
}
