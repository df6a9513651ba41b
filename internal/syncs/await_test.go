package syncs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitEndsWithTheFirstOfThree(t *testing.T) {
	const first, later = time.Second, time.Hour
	for name, c := range map[string]struct{ signal, timeout, cancel time.Duration }{
		"the signal":  {first, later, later},
		"the timeout": {later, first, later},
		"the context": {later, later, first},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.cancel)
			defer cancel()
			signal := make(chan struct{})
			defer time.AfterFunc(c.signal, func() { close(signal) }).Stop()
			began := time.Now()
			got := Await(ctx, signal, c.timeout)
			if took := time.Since(began); got != (c.signal == first) || took != first {
				t.Errorf("%s: got %t after %s", name, got, took)
			}
		})
	}
}
