package week

import (
	"fmt"
	"slices"
	"testing"
)

// change is a write to one resource, whose state has the type S. States that print alike are equal.
type change[S any] struct {
	what   string // a verb, then the resource and the CID
	before S
	apply  func(S) S // the effect of one successful attempt
	send   func(peer) error
	look   func(peer) (S, error)
	// unanswered, unless nil, checks the state that an attempt with an unknown outcome has caused.
	// It runs before the next attempt, which would hide a loss by sending the content again.
	unanswered func(S)
	// overQuota says that the change needs capacity in a quota that has none, so it may be refused.
	overQuota bool
}

// becomes is the effect of an idempotent change.
func becomes[S any](after S) func(S) S { return func(S) S { return after } }

// perform sends a change, and looks at the resource through a random peer after every attempt. It
// returns the new state, and whether the change took effect.
//
// An attempt with an unknown outcome may take effect at any time until a later one is acknowledged.
// Even if it shows, a first version may still have too few copies. The change is thus repeated
// until it has a definite answer, as the manual tells clients to do. Each attempt may take effect
// once.
func perform[S any](c caller, ch change[S]) (after S, done bool) {
	v := clientView[S]{state: ch.before, apply: ch.apply}
	c.until(ch.what, func() error {
		through, err := c.try(ch.send)
		c.record(ch.what, through, err)
		o := outcomeOf(err)
		if o == unsent {
			return err
		}
		seen, asked := query(c, ch.what, ch.look)
		if want, ok := v.observe(o, seen); !ok {
			c.failf("%s through %s (%s, error: %v): want one of %+v, but %s shows %+v", ch.what,
				through, o, err, want, asked, seen)
		}
		if o == unknown && v.applied && ch.unanswered != nil {
			ch.unanswered(v.state)
		}
		switch {
		case o == acknowledged:
		case o == unknown, o == noSpace && (v.pending > 0 || v.applied):
			return fmt.Errorf("no success through %s: %w", through, err)
		case o == noSpace, o == overQuota && ch.overQuota:
		case o == refused && v.applied: // the work of an earlier attempt is in the way
		default:
			c.failf("%s through %s: want success, got %v; %s shows %+v", ch.what, through, err,
				asked, seen)
		}
		return nil
	})
	return v.state, v.applied
}

// clientView is the knowledge of a client about a resource while it tries to change it.
type clientView[S any] struct {
	state   S
	apply   func(S) S
	pending int  // attempts that may still take effect
	applied bool // some attempt has taken effect
}

// observe takes in the outcome of an attempt and the state that was seen after it. If no order of
// events explains them, it returns the possible states and false.
func (v *clientView[S]) observe(o outcome, seen S) (possible []S, ok bool) {
	state := v.state
	switch o {
	case acknowledged:
		state = v.apply(state)
		v.applied = true
	case unknown:
		v.pending++
	}
	for landed := range v.pending + 1 {
		if fmt.Sprint(state) == fmt.Sprint(seen) {
			v.state = state
			v.pending -= landed
			v.applied = v.applied || landed > 0
			return nil, true
		}
		possible = append(possible, state)
		state = v.apply(state)
	}
	alike := func(a, b S) bool { return fmt.Sprint(a) == fmt.Sprint(b) }
	return slices.CompactFunc(possible, alike), false
}

// Tests the model itself, because a model that accepts every history would prove nothing. The
// resource is a counter that starts at 0, and each attempt adds 1.
func TestBelief(t *testing.T) {
	type attempt struct {
		outcome outcome
		seen    int
	}
	for _, test := range []struct {
		name     string
		attempts []attempt
		legal    bool
	}{
		{"acknowledged", []attempt{{acknowledged, 1}}, true},
		{"acknowledged, but lost", []attempt{{acknowledged, 0}}, false},
		{"acknowledged, and applied twice", []attempt{{acknowledged, 2}}, false},
		{"refused", []attempt{{overQuota, 0}}, true},
		{"refused, but applied", []attempt{{noSpace, 1}}, false},
		{"unknown, and never applied", []attempt{{unknown, 0}, {acknowledged, 1}}, true},
		{"unknown, and applied", []attempt{{unknown, 1}, {acknowledged, 2}}, true},
		{"unknown, and applied late", []attempt{{unknown, 0}, {noSpace, 0}, {acknowledged, 2}}, true},
		{"unknown, and applied twice", []attempt{{unknown, 1}, {acknowledged, 3}}, false},
		{"seen, and gone again", []attempt{{unknown, 1}, {unknown, 0}}, false},
	} {
		v := clientView[int]{apply: func(n int) int { return n + 1 }}
		legal := true
		for _, a := range test.attempts {
			_, ok := v.observe(a.outcome, a.seen)
			legal = legal && ok
		}
		if legal != test.legal {
			t.Errorf("%s: legal: %t, want %t", test.name, legal, test.legal)
		}
	}
}
