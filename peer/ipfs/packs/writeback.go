package packs

const (
	// writebackBytes of kept blocks are handed to the disk together, so that it works during a large
	// upload, and the sync at its end is short.
	writebackBytes = 4 << 20
	// cachedCopyBytes bounds the page cache that the latest copies take, see Block.Copy. Another
	// holder may still fetch those from here.
	cachedCopyBytes = 128 << 20
	// minCopyBytes is the size of the smallest copy that leaves the page cache.
	minCopyBytes = 64 << 10
)

// extent is a part of a pack of kept blocks.
type extent struct {
	pack     uint32
	from, to int64
}

// pageCacheExtents lists the copies in the page cache, oldest first. Store.mu guards it.
type pageCacheExtents struct {
	extents []extent
	bytes   int64
}

func (c *pageCacheExtents) add(e extent) {
	c.bytes += e.to - e.from
	if n := len(c.extents); n > 0 {
		last := &c.extents[n-1]
		if last.pack == e.pack && last.to == e.from && last.to-last.from < writebackBytes {
			last.to = e.to
			return
		}
	}
	c.extents = append(c.extents, e)
}

// trim removes and returns the oldest extents, until at most limit bytes remain.
func (c *pageCacheExtents) trim(limit int64) (old []extent) {
	for c.bytes > limit {
		e := c.extents[0]
		c.extents = c.extents[1:]
		c.bytes -= e.to - e.from
		old = append(old, e)
	}
	return old
}

// advise tells the kernel what to write next, and which pages it may reuse. Both are hints: only
// Sync makes blocks durable, and only it reports a failed write.
func (s *Store) advise() {
	var fresh extent
	s.mu.Lock()
	if w := s.writers[Kept]; w != nil {
		if from := max(w.advised, w.pack.synced); w.pack.end-from >= writebackBytes {
			w.advised = w.pack.end &^ (1<<20 - 1) // the last pages are still being filled
			fresh = extent{w.pack.number, from, w.advised}
		}
	}
	old := s.copies.trim(cachedCopyBytes)
	s.mu.Unlock()
	defer s.opts.Volume.Begin().End()
	if fresh.to > 0 {
		startWriting(s.path(fresh.pack, Kept), fresh.from, fresh.to-fresh.from)
	}
	for _, e := range old {
		dropPages(s.path(e.pack, Kept), e.from, e.to-e.from)
	}
}

// syncEarly keeps a later Sync short. A disk has a cache of its own, which only a sync empties, so
// kept blocks are synced in the background, one sync at a time. The caller itself syncs once
// unsyncedBytes are pending.
func (s *Store) syncEarly() error {
	var unsynced [Cached + 1]int64
	s.mu.Lock()
	for p := range s.dirty {
		unsynced[p.class] += p.end - p.synced
	}
	s.mu.Unlock()
	if unsynced[Kept]+unsynced[Cached] >= unsyncedBytes {
		return s.Sync()
	}
	if unsynced[Kept] < writebackBytes || s.syncing.Swap(true) {
		return nil
	}
	_, release, err := s.acquire() // Close waits for it
	if err != nil {
		s.syncing.Store(false)
		return nil // Close syncs the blocks
	}
	go func() {
		defer release()
		defer s.syncing.Store(false)
		if err := s.sync(true); err != nil {
			s.opts.Logger.Warn("could not sync blocks in the background", "error", err)
		}
	}()
	return nil
}
