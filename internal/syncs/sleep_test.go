package syncs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if !Sleep(ctx, 59*time.Second) {
			t.Error("a pause that is over was cut short")
		}
		began := time.Now()
		if Sleep(ctx, time.Hour) || time.Since(began) != time.Second {
			t.Errorf("the context ended after a second, the pause after %s", time.Since(began))
		}
	})
}

func TestUntilTick(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct{ pastTick, pause, want time.Duration }{
		"on a tick":              {0, 5000 * ms, 5000 * ms},
		"after short work":       {3 * ms, 1000 * ms, 997 * ms},
		"just before a tick":     {999 * ms, 1000 * ms, 1001 * ms},
		"a pause below a second": {300 * ms, 900 * ms, 900 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(c.pastTick) // virtual time begins on a whole second
			if got := UntilTick(c.pause); got != c.want {
				t.Errorf("%s: %v, want %v", name, got, c.want)
			}
		})
	}
}
