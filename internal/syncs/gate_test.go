package syncs

import (
	"testing"
	"testing/synctest"
)

func TestClosedGateWaitsAndRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gate
		release, closed := make(chan struct{}), make(chan struct{})
		if !g.Go(func() { <-release }) {
			t.Fatal("a new gate is shut")
		}
		go func() { g.Close(); close(closed) }()
		synctest.Wait()
		if g.Enter() || g.Go(func() { t.Error("work runs after Close") }) {
			t.Error("a closing gate admits work")
		}
		select {
		case <-closed:
			t.Error("Close returned during work")
		default:
		}
		close(release)
		<-closed
	})
}
