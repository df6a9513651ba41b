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

func (r *stringCache) slot(text string) *atomic.Pointer[string] {
	r.once.Do(func() { r.seed = maphash.MakeSeed() })
	return &r.slots[maphash.String(r.seed, text)%cacheSlots]
}

func (r *stringCache) has(text string) bool {
	known := r.slot(text).Load()
	return known != nil && *known == text
}

func (r *stringCache) add(text string) {
	if len(text) <= maxCachedLength {
		r.slot(text).Store(&text)
	}
}
