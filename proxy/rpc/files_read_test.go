package rpc

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

func TestOnlyEqualListingsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turns listingTurns
		first := listing{path: "/large"}
		take := func(l listing) (func(), error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return turns.take(ctx, l)
		}
		end, err := take(first)
		testkit.Must(t, err)
		for _, other := range []listing{{path: "/"}, {"ann", "/large", false}, {"", "/large", true}} {
			end, err := take(other)
			testkit.Must(t, err)
			end()
		}
		if _, err := take(first); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an equal listing has not waited until its timeout: %v", err)
		}
		time.AfterFunc(time.Second, func() { end(); end() })
		endNext, err := take(first)
		testkit.Must(t, err)
		if endNext(); len(turns.running) > 0 {
			t.Errorf("turns are left: %v", turns.running)
		}
	})
}
