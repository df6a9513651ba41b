package members

import (
	"testing"
	"time"
)

func TestRoundTripsIgnoreOutliersAndFollowChanges(t *testing.T) {
	var r roundTrips
	now := time.Now()
	for _, step := range []struct {
		times                 int
		took, fastest, median time.Duration
	}{
		{1, 900, 900, 900}, // the first hello also opens its stream
		{1, 2, 2, 2},
		{5, 4, 2, 4},
		{2, 700, 2, 4},
		{20, 120, 2, 120},
		{11, 120, 120, 120},
	} {
		for range step.times {
			now = now.Add(helloInterval)
			r.add(roundTrip{now.Add(-step.took), now})
		}
		if r.fastest != step.fastest || r.median != step.median {
			t.Errorf("after %+v the fastest is %d, and the median %d", step, r.fastest, r.median)
		}
	}
}
