package logging_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/logging"
)

// An operation that fails every second is logged once, again when the cause changes, and otherwise
// once a minute.
func TestThrottleLogsFewLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c := logging.Throttle{Logger: slog.New(slog.NewTextHandler(&log, nil)), FailureMessage: "no luck",
			RecoveryMessage: "luck again"}
		for second := range 120 {
			var err error
			switch {
			case second < 90:
				// The port differs each time.
				err = fmt.Errorf("read udp 127.0.0.1:%d->127.0.0.1:53: timeout", 40000+second)
			case second < 100:
				err = errors.New("no route")
			}
			c.Record(err)
			<-time.After(time.Second)
		}
		for text, want := range map[string]int{"timeout": 2, "no route": 1, "level=WARN": 3,
			"luck again": 1, "\n": 4} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("%q is logged %d times, want %d:\n%s", text, got, want, &log)
			}
		}
	})
}
