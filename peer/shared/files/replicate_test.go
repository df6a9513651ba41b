package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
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

// A change asks only the voters that were quickest last time. It asks all when they are unknown,
// slow, or no longer voters.
func TestChangeAsksTheQuickestVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const short, long = reserveDelay / 10, 10 * reserveDelay
		type delays = map[peer.ID]time.Duration
		s := &system{Files: &Files{}}
		for _, step := range []struct {
			name   string
			voters delays
			asked  []peer.ID
			took   time.Duration
		}{
			{"the first change", delays{"a": 2 * short, "b": short}, []peer.ID{"a", "b"}, short},
			{"the next one", delays{"a": short, "b": short}, []peer.ID{"b"}, short},
			{"b hangs", delays{"a": short, "b": long}, []peer.ID{"a", "b"}, reserveDelay + short},
			{"b still hangs", delays{"a": short, "b": long}, []peer.ID{"a"}, short},
			{"a has lost its vote", delays{"b": long, "c": short}, []peer.ID{"b", "c"}, short},
		} {
			var mu sync.Mutex
			var asked []peer.ID
			began := time.Now()
			outcomes, done := s.askVoters(slices.Collect(maps.Keys(step.voters)), 1,
				func(id peer.ID) error {
					mu.Lock()
					asked = append(asked, id)
					mu.Unlock()
					<-time.After(step.voters[id])
					return nil
				})
			must(t, <-outcomes)
			took := time.Since(began)
			done()
			s.running.Wait()
			if slices.Sort(asked); !slices.Equal(asked, step.asked) || took != step.took {
				t.Errorf("%s: asked %q, and took %v", step.name, asked, took)
			}
		}
	})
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

// toHandler sends requests to a handler, and counts them.
type toHandler struct {
	http.Handler
	requests int
}

func (h *toHandler) RoundTrip(r *http.Request) (*http.Response, error) {
	h.requests++
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

// All other changes wait for a change, even those that would make room. So it asks a full member
// once. An upload that fails with it names the cause.
func TestFullMemberIsAskedOnce(t *testing.T) {
	r, ctx := newRig(t), consensus.AsOperator(t.Context())
	member, s := r.another(), r.system("")
	pins, err := ipfs.NewLocalPins(member.opts.Node, reach.Networks(nil))
	must(t, err)
	ipfs.NewKeeper(member.opts.Node, pins, r.opts.Logger).Limit(blocks.Limits{Max: 1})
	transport := &toHandler{Handler: member.Files}
	s.opts.Transport = transport
	must(t, r.blocks.Put(ctx, leaf("one")))
	lists, err := s.lists(ctx, []cid.Cid{leaf("one").Cid()}, listBytes)
	must(t, err)
	full := s.sendHold(ctx, r.opts.ID, 0, lists[0])
	if !strings.Contains(fmt.Sprint(full), "no room") || transport.requests != 1 {
		t.Errorf("got %v after %d requests", full, transport.requests)
	}

	root, commit, err := r.Join(ctx)
	must(t, err)
	must(t, mfs.PutNode(root, "/uploaded", leaf("one")))
	s.writer.failed = fmt.Errorf("%w: %w", ErrTooFew, full)
	if err := commit(ctx); !errors.Is(err, full) {
		t.Errorf("the upload: got %v", err)
	}
}
