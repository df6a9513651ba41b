package syncs

import (
	"math"
	"testing"
	"time"
)

func TestBackoffDoublesWithinItsBounds(t *testing.T) {
	for _, c := range []struct {
		name            string
		least, most     time.Duration
		earlierFailures int
		want            time.Duration
	}{
		{"first failure", time.Second, time.Minute, 0, time.Second},
		{"second failure", time.Second, time.Minute, 1, 2 * time.Second},
		{"last step below the bound", time.Second, time.Minute, 5, 32 * time.Second},
		{"first step beyond the bound", time.Second, time.Minute, 6, time.Minute},
		{"no overflow", time.Second, time.Minute, math.MaxInt, time.Minute},
		{"bound below the least delay", time.Minute, time.Second, 0, time.Second},
	} {
		if got := Backoff(c.least, c.most, c.earlierFailures); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
