package link

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// A request may take hours, and outlasts short silences.
func TestUntilSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, stop := UntilSilent(t.Context(), "member", func(peer.ID) bool {
			return time.Since(began) <= time.Hour && time.Since(began)%(10*time.Second) == 0
		})
		defer stop()
		<-ctx.Done()
		if got, want := time.Since(began), time.Hour+maxSilence; got != want {
			t.Errorf("the request has ended after %s, want %s", got, want)
		}
	})
}
