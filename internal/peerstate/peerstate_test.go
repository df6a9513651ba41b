package peerstate

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A request waits only for a phase that is about to end, and only briefly.
func TestAdmit(t *testing.T) {
	for name, c := range map[string]struct {
		state    State
		need     Need
		readyIn  time.Duration
		admitted bool
		took     time.Duration
	}{
		"ready in time":   {State{Phase: Starting}, Rules, time.Second, true, time.Second},
		"ready too late":  {State{Phase: CatchingUp}, Rules, time.Hour, false, admitTimeout},
		"known obstacle":  {State{Joining, errors.New("no peers")}, Rules, time.Second, false, 0},
		"status":          {State{Phase: Joining}, Self, time.Second, true, 0},
		"content":         {State{Phase: NoMajority}, Rules, time.Second, true, 0},
		"change":          {State{Phase: NoMajority}, Leader, time.Second, false, 0},
		"change, elected": {State{Phase: Electing}, Leader, time.Second, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			tracker, began := New(Starting), time.Now()
			tracker.Set(c.state)
			defer time.AfterFunc(c.readyIn, func() { tracker.Set(State{Phase: Ready}) }).Stop()
			admitted := tracker.Admit(t.Context(), c.need) == nil
			if took := time.Since(began); admitted != c.admitted || took != c.took {
				t.Errorf("%s: admitted %t after %s, want %t after %s", name, admitted, took,
					c.admitted, c.took)
			}
		})
	}
}

// Strangers do not learn the addresses of the peers.
func TestPublicReasonHasNoDetails(t *testing.T) {
	s := State{Joining, errors.New("no answer from 10.0.0.2:9096")}
	if strings.Contains(s.PublicError().Error(), "10.0") ||
		!strings.Contains(s.PrivateError().Error(), "10.0") {
		t.Errorf("public: %v; private: %v", s.PublicError(), s.PrivateError())
	}
}
