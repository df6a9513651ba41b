package reconcile

import (
	"testing"
	"time"
)

// A pin's place in a lane does not depend on the number of old pins, or on another account's.
func TestLaneOrder(t *testing.T) {
	const old, flood, quiet = 1000, 1000, 10
	lane, now := newSearchLane(1), time.Now()
	for n := range old {
		lane.add(testCid(n), "flooding", now.Add(-time.Hour))
	}
	for n := range quiet {
		lane.add(testCid(-1-n), "quiet", now.Add(-time.Minute))
	}
	lane.add(testCid(0), "flooding", now) // keeps its place
	places := make(map[string]int)
	for place := 1; lane.len() > 0; place++ {
		if place <= flood {
			lane.add(testCid(old+place), "flooding", now.Add(time.Duration(place)))
		}
		c, _ := lane.pop()
		if places[c.KeyString()] != 0 {
			t.Fatalf("%s is searched twice", c)
		}
		places[c.KeyString()] = place
	}
	expect := func(n, latest int) {
		if place := places[testCid(n).KeyString()]; place == 0 || place > latest {
			t.Errorf("pin %d has the place %d, want at most %d", n, place, latest)
		}
	}
	expect(0, 1)
	expect(old-1, old*newestEvery/(newestEvery-1)+1)
	expect(old+newestEvery, newestEvery)
	for n := range quiet {
		expect(-1-n, 2*newestEvery*quiet)
	}
	if len(places) != old+flood+quiet || len(lane.accounts)+lane.turns.Len()+lane.order.Len() != 0 {
		t.Errorf("%d pins are searched, and %d accounts are left", len(places), len(lane.accounts))
	}
}

// The manual promises that.
func TestRetriesAreDaily(t *testing.T) {
	searches := (retrySearches - freeExtensions) * int(24*time.Hour/(searchTimeoutMax+time.Second))
	if inOrder := searches - searches/newestEvery; inOrder < 50_000 {
		t.Errorf("only %d pins get a retry each day", inOrder)
	}
}

func TestFullLaneAcceptsOtherAccounts(t *testing.T) {
	lane := newSearchLane(1)
	for n := range maxUnsearched {
		lane.add(testCid(n), "flooding", time.Time{})
	}
	lane.add(testCid(-1), "quiet", time.Time{})
	if !lane.isFullFor("flooding") || lane.isFullFor("quiet") || lane.isFullFor("new") {
		t.Error("want a lane that is full for the flooding account only")
	}
}

// Searches in vain narrow a lane only while pins wait, and until other searches succeed.
func TestLaneNarrowsForUnavailablePins(t *testing.T) {
	lane := newSearchLane(newSearches)
	for n := range 4 * newSearches {
		lane.add(testCid(n), "", time.Time{})
	}
	search := func(count int, result searchResult, wantSlots int) {
		t.Helper()
		for range count {
			if _, err := lane.take(t.Context()); err != nil {
				t.Fatal(err)
			}
			lane.finish(result)
		}
		if free := cap(lane.running) - len(lane.running); free != wantSlots {
			t.Fatalf("%d slots are free, want %d", free, wantSlots)
		}
	}
	search(newSearches, inVain, minSearches)
	search(2, foundSoon, minSearches+2*regainedSearches)
	search(3, foundLate, minSearches+2*regainedSearches+3)
	search(newSearches/regainedSearches, foundSoon, newSearches)
	search(newSearches, inVain, minSearches)
	search(lane.len(), inVain, newSearches)
}

// Searches in vain get only the free extensions. Successful ones earn a bounded number of others.
func TestLaneExtensions(t *testing.T) {
	lane := newSearchLane(newSearches)
	lane.add(testCid(0), "", time.Time{})
	expect := func(want int, found bool) {
		t.Helper()
		granted := 0
		for granted <= newSearches && lane.extend() {
			granted++
		}
		if granted != want {
			t.Fatalf("%d searches are extended, want %d", granted, want)
		}
		for range granted {
			lane.endExtension(found)
		}
	}
	expect(freeExtensions, false)
	expect(freeExtensions, true)
	expect(freeExtensions+freeExtensions*earnedExtensions, true)
	expect(freeExtensions+maxEarned, false)
	expect(freeExtensions, true)
	lane.remove(testCid(0))
	expect(freeExtensions, false)
}
