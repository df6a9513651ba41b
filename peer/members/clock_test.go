package members

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// One wrong clock has no effect, even this machine's.
func TestMedianClock(t *testing.T) {
	right := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		ahead []time.Duration // this machine's clock first
		want  time.Duration
	}{
		"alone":                  {[]time.Duration{time.Hour}, time.Hour},
		"the earlier of two":     {[]time.Duration{time.Hour, 0}, 0},
		"one of three is ahead":  {[]time.Duration{time.Hour, 0, -time.Second}, 0},
		"one of three is behind": {[]time.Duration{0, -time.Hour, time.Second}, 0},
		"two of three are late":  {[]time.Duration{0, -time.Hour, -time.Hour}, -time.Hour},
	} {
		now := right.Add(c.ahead[0])
		clocks := []time.Time{now}
		for _, ahead := range c.ahead[1:] { // hellos from half a minute ago
			hello := receivedHello{Hello: Hello{Time: right.Add(ahead - 30*time.Second)},
				received: now.Add(-30 * time.Second)}
			clocks = append(clocks, hello.clock(now))
		}
		if got := median(clocks).Sub(right); got != c.want {
			t.Errorf("%s: the median is %v ahead, want %v", name, got, c.want)
		}
	}
}

func TestTimeNeedsAMajority(t *testing.T) {
	var r Contacts
	three := []peer.ID{"self", "second", "third"}
	r.storeHello("stranger", Hello{})
	if !r.hasMajority("self", three[:1]) || r.hasMajority("self", three) {
		t.Error("without a hello by a voter only a single peer knows the time")
	}
	if r.storeHello("second", Hello{}); !r.hasMajority("self", three) {
		t.Error("two clocks of three are not enough")
	}
}
