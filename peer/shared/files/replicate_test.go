package files

import (
	"context"
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus"
)

// With five voters a change needs two other peers. It fails as soon as too many have failed, and
// lets late peers continue after a success.
func TestChangeWaitsForAMajority(t *testing.T) {
	s, down := newRig(t).system(""), errors.New("peer is down")
	for name, c := range map[string]struct {
		outcomes  []error // so far; the remaining peers have not responded
		want      error
		cancelled bool
	}{
		"two hold, two are late": {[]error{nil, nil}, nil, false},
		"the last two hold":      {[]error{down, down, nil, nil}, nil, true},
		"one holds":              {[]error{nil, down, down, down}, ErrTooFew, true},
		"three fail":             {[]error{down, down, down}, ErrTooFew, true},
	} {
		outcomes := make(chan error, 4)
		for _, err := range c.outcomes {
			outcomes <- err
		}
		sending, cancel := context.WithCancel(consensus.AsOperator(t.Context()))
		err := s.awaitHeld(cancel, outcomes, 2)
		if !errors.Is(err, c.want) || (sending.Err() != nil) != c.cancelled {
			t.Errorf("%s: got %v, sending ended with %v", name, err, sending.Err())
		}
	}
}
