package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSyncTimeShowsOnlyLastingSlowness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fast, slow = 10 * time.Millisecond, 800 * time.Millisecond
		var times syncTimes
		for i, phase := range []struct{ length, took, want time.Duration }{
			{3 * time.Second, slow, 0},
			{time.Minute, fast, fast},
			{10 * time.Second, slow, fast},
			{10 * time.Second, slow, slow},
			{10 * time.Second, fast, fast},
		} {
			for range phase.length / phase.took {
				time.Sleep(phase.took)
				times.add(phase.took)
			}
			if got := times.lowerQuartile(); got != phase.want {
				t.Errorf("after phase %d the time is %s, want %s", i, got, phase.want)
			}
		}
		time.Sleep(2 * syncExpiry)
		if got := times.lowerQuartile(); got != 0 {
			t.Errorf("an idle log has the time %s", got)
		}
	})
}
