package members

import (
	"testing"
	"testing/synctest"
	"time"
)

// One peer of a pair sends a hello on the shared tick. The other one sends a hello only if that
// hello is late, and long before it would count as silent.
func TestHelloIsDue(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		first            bool
		attemptAge, want time.Duration
	}{
		"the lower ID":                      {true, 0, 1990 * ms},
		"the higher ID":                     {false, 0, 2500 * ms},
		"the higher ID, before its refresh": {false, refreshInterval - time.Second, 990 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(10 * ms) // a round trip in virtual time
			other := contact{receivedHello: receivedHello{received: time.Now()},
				lastAttempt: time.Now().Add(-c.attemptAge)}
			if got := other.untilNextHello(c.first); got != c.want {
				t.Errorf("%s: due in %v, want %v", name, got, c.want)
			}
		})
	}
}
