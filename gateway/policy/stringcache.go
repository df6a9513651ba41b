package policy

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
)

const (
	// cacheSlots is the number of texts that are kept, a power of two.
	cacheSlots = 4096
	// maxCachedLength is the longest text that is kept. It bounds the memory that clients can use up.
	maxCachedLength = 512
)

// stringCache is a small cache of texts. Any goroutine may use it. The zero value is empty.
type stringCache struct {
	once  sync.Once
	seed  maphash.Seed
	slots [cacheSlots]atomic.Pointer[string]
}

func (c *stringCache) slot(text string) *atomic.Pointer[string] {
	c.once.Do(func() { c.seed = maphash.MakeSeed() })
	return &c.slots[maphash.String(c.seed, text)%cacheSlots]
}

func (c *stringCache) has(text string) bool {
	known := c.slot(text).Load()
	return known != nil && *known == text
}

func (c *stringCache) add(text string) {
	if len(text) <= maxCachedLength {
		c.slot(text).Store(&text)
	}
}
