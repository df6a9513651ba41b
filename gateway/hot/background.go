package hot

import (
	"context"
	"sync"

	"github.com/ipfs/go-cid"
)

// ForBackground returns a view of the cache for fetches that continue after their requests have
// timed out. Its reads share no load, because a visitor must not depend on an old search.
//
// Until the context of such a read ends, nobody reads ahead in its file. A slow provider would send
// those blocks side by side, and bitswap drops each one that goes slower than 100 kbit/s.
func (c *Cache) ForBackground() *Cache { return &Cache{c.cacheState, true} }

// slowFiles counts the background reads, by the roots of their files.
type slowFiles struct {
	mu    sync.Mutex
	reads map[cid.Cid]int
}

// mark disables read-ahead in a file until ctx ends.
func (s *slowFiles) mark(ctx context.Context, root cid.Cid) {
	s.add(root, 1)
	context.AfterFunc(ctx, func() { s.add(root, -1) })
}

func (s *slowFiles) add(root cid.Cid, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reads == nil {
		s.reads = make(map[cid.Cid]int)
	}
	if s.reads[root] += n; s.reads[root] == 0 {
		delete(s.reads, root)
	}
}

func (s *slowFiles) has(root cid.Cid) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reads[root] > 0
}
