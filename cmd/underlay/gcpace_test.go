package main

import "testing"

func TestGCPercentFollowsAllocations(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name            string
		allocated, live uint64
		limit           int64
		want            int
	}{
		{"idle", mib, 10 * mib, 0, 100},
		{"busy with a small heap", 500 * mib, 16 * mib, 0, 600},
		{"a little busy", 9 * mib, 16 * mib, 0, 225},
		{"busy with a growing heap", 500 * mib, 64 * mib, 0, 75},
		{"idle with a large heap", mib, 64 * mib, 0, 50},
		{"busy with a large heap", 500 * mib, 900 * mib, 4096 * mib, 50},
		{"busy in a small container", 500 * mib, 16 * mib, 512 * mib, 100},
		{"before the first collection", 500 * mib, 0, 0, 2800},
	} {
		if got := gcPercent(c.allocated, c.live, 0, c.limit); got != c.want {
			t.Errorf("%s: GOGC %d, want %d", c.name, got, c.want)
		}
	}
}

// Costly collections are rarer, within a share of the memory limit.
func TestGCPercentFollowsPointers(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name          string
		live, scanned uint64
		limit         int64
		want          int
	}{
		{"an empty peer", 16 * mib, 10 * mib, 0, 100},
		{"full caches", 90 * mib, 14 * mib, 2290 * mib, 50},
		{"many unavailable pins", 90 * mib, 45 * mib, 2290 * mib, 150},
		{"the same in a small container", 90 * mib, 45 * mib, 512 * mib, 50},
		{"a huge heap", 900 * mib, 800 * mib, 0, 50},
	} {
		if got := gcPercent(mib, c.live, c.scanned, c.limit); got != c.want {
			t.Errorf("%s: GOGC %d, want %d", c.name, got, c.want)
		}
	}
}
