package files

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/ipfs/go-cid"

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

// A change of any size reaches a member, in lists that it accepts.
func TestLargeChangeHasSeveralLists(t *testing.T) {
	r, ctx := newRig(t), consensus.AsOperator(t.Context())
	member, contents := r.another(), []string{"one", "two", "three"}
	var cids []cid.Cid
	for _, content := range contents {
		must(t, r.blocks.Put(ctx, leaf(content)))
		cids = append(cids, leaf(content).Cid())
	}
	lists, err := r.system("").lists(ctx, cids, 1)
	if err != nil || len(lists) != len(cids) {
		t.Fatalf("%d lists, %v", len(lists), err)
	}
	for i, list := range lists {
		must(t, member.system("").accept(ctx, 0, bytes.NewReader(list)))
		if !member.spares(contents[i]) {
			t.Errorf("the member does not protect block %d", i)
		}
	}
}
