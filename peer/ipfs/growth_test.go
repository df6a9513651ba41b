package ipfs

import (
	"testing"
	"time"
)

func TestGrowthTellsWhenTheSpaceEnds(t *testing.T) {
	const gib = 1 << 30
	start := time.Now()
	var g growth
	for h := range 10 * 24 { // one GiB a day, then two
		at := start.Add(time.Duration(h) * time.Hour)
		bytes := int64(h) * gib / 24
		g.note(at, bytes)
		switch left := g.fullIn(at, bytes, 9*gib); {
		case at.Sub(start) < minGrowthWindow && left != 0:
			t.Fatalf("after %d hours the space ends in %s", h, left)
		case at.Sub(start) >= minGrowthWindow && left.Round(time.Hour) != 9*24*time.Hour:
			t.Fatalf("after %d hours the space of nine days ends in %s", h, left)
		}
	}
	if len(g.samples) > int(growthWindow/growthEvery)+1 {
		t.Errorf("%d samples are kept", len(g.samples))
	}
	if left := g.fullIn(start.Add(10*24*time.Hour), 0, gib); left != 0 {
		t.Errorf("what shrinks is full in %s", left)
	}
}
