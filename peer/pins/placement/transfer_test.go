package placement

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit/lone"
)

// A failed transfer takes its target off the pin again. It would count as a holder without a copy.
func TestFailedTransferIsUndone(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	<-state.Ready(t.Context())
	pin, holders := somePins(t, 1)[0], []peer.ID{testID(t), testID(t)}
	pin.ReplicationFactorMin, pin.ReplicationFactorMax, pin.Allocations = 2, 2, holders
	if _, err := state.Commit(consensus.AsOperator(t.Context()), pinset.PinOp(pin)); err != nil {
		t.Fatal(err)
	}
	noRoom := errors.New("no room")
	p := New(Options{Pinset: state,
		Await: func(context.Context, peer.ID, api.Pin, uint64) (bool, error) { return false, noRoom }})
	err := p.runTransfer(consensus.AsOperator(t.Context()),
		transfer{pin: pin, from: holders[0], to: testID(t)})
	if !errors.Is(err, noRoom) {
		t.Errorf("got %v, want the target's error", err)
	}
	if got := currentHolders(t, state, pin); !slices.Equal(got, holders) {
		t.Errorf("the holders are %v, want %v", got, holders)
	}
}

func currentHolders(t *testing.T, state *consensus.Consensus, pin api.Pin) []peer.ID {
	t.Helper()
	pins, err := state.Pins(consensus.AsOperator(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	now, err := pins.Get(consensus.AsOperator(t.Context()), pin.Cid)
	if err != nil {
		t.Fatal(err)
	}
	return now.Allocations
}

// A transfer never leaves a pin with fewer holders, whatever happens while its new holder fetches
// it.
func TestTransferCountsAgain(t *testing.T) {
	a, b, c, d := testID(t), testID(t), testID(t), testID(t)
	state := lone.Open(t, t.TempDir())
	<-state.Ready(t.Context())
	transferB := func(to peer.ID) func(*Placement, api.Pin) error {
		return func(p *Placement, pin api.Pin) error {
			return p.runTransfer(consensus.AsOperator(t.Context()), transfer{pin: pin, from: b, to: to})
		}
	}
	assign := func(holders ...peer.ID) func(*Placement, api.Pin) error {
		return func(p *Placement, pin api.Pin) error {
			_, _, err := p.Reassign(consensus.AsOperator(t.Context()), []api.Cid{pin.Cid},
				func(api.Pin) []peer.ID { return holders })
			return err
		}
	}
	for _, test := range []struct {
		name      string
		meanwhile func(*Placement, api.Pin) error
		want      []peer.ID
	}{
		{"the other holder transfers to the same peer", transferB(c), []peer.ID{b, c}},
		{"the other holder transfers to another peer", transferB(d), []peer.ID{c, d}},
		{"the new holder is taken off", assign(a, b), []peer.ID{a, b}},
		{"the other holder is taken off", assign(a, c), []peer.ID{a, c}},
	} {
		t.Run(test.name, func(t *testing.T) {
			pin := somePins(t, 1)[0]
			pin.ReplicationFactorMin, pin.ReplicationFactorMax, pin.Allocations = 2, 2, []peer.ID{a, b}
			if _, err := state.Commit(consensus.AsOperator(t.Context()), pinset.PinOp(pin)); err != nil {
				t.Fatal(err)
			}
			fetched := func(context.Context, peer.ID, api.Pin, uint64) (bool, error) { return false, nil }
			second := New(Options{Pinset: state, Await: fetched, Logger: slog.New(slog.DiscardHandler)})
			first := New(second.o)
			first.o.Await = func(context.Context, peer.ID, api.Pin, uint64) (bool, error) {
				if err := test.meanwhile(second, pin); !errors.Is(err, errOvertaken) {
					return false, err
				}
				return false, nil
			}
			err := first.runTransfer(consensus.AsOperator(t.Context()), transfer{pin: pin, from: a, to: c})
			if err != nil && !errors.Is(err, errOvertaken) {
				t.Fatal(err)
			}
			if got := currentHolders(t, state, pin); !slices.Equal(got, test.want) {
				t.Errorf("the holders are %v, want %v", got, test.want)
			}
		})
	}
}
