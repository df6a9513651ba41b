package ipns

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/path"
	record "github.com/libp2p/go-libp2p-record"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

type countingValidator struct {
	record.Validator
	calls atomic.Int32
}

func (v *countingValidator) Validate(key string, value []byte) error {
	v.calls.Add(1)
	return v.Validator.Validate(key, value)
}

// A peer checks each version of a name once, and sees every change through another peer.
func TestCostOfResolving(t *testing.T) {
	s, ctx := newState(t), authz.AsOperator(t.Context())
	n, other := newNames(t, s), newNames(t, s)
	validator := &countingValidator{Validator: n.node.RecordValidator}
	n.node.RecordValidator = validator
	key, name := newKey(t)
	for _, version := range []string{"first", "second"} {
		value := newPath(t, version)
		testkit.Must(t, other.Node().Namesys.Publish(ctx, key, value))
		for range 5 {
			wantResolved(t, n, name.AsPath(), value)
		}
	}
	if calls := validator.calls.Load(); calls != 2 {
		t.Errorf("two records were checked %d times", calls)
	}
	testkit.Must(t, records.Commit(ctx, s, pinset.DelValueOp(RecordKey(name))))
	if found, err := n.Node().Namesys.Resolve(ctx, name.AsPath()); err == nil {
		t.Errorf("a removed record leads to %s", found.Path)
	}
}

// barrierHook is a state whose barriers call a function first.
type barrierHook struct {
	records.LeasedState
	before func() error
}

func (h *barrierHook) Barrier(ctx context.Context) error {
	if err := h.before(); err != nil {
		return err
	}
	return h.LeasedState.Barrier(ctx)
}

// A cached target needs the leader, yields to changes that the barrier brings, and expires.
func TestCachedTargetsAreFresh(t *testing.T) {
	s, ctx := newState(t), authz.AsOperator(t.Context())
	other, passed := newNames(t, s), time.Duration(0)
	pass := func() error { return nil }
	hook := &barrierHook{s.LeasedState, pass}
	n := newNames(t, shared{hook, s.keys, func() time.Time { return time.Now().Add(passed) }})
	key, name := newKey(t)
	first, second := newPath(t, "first"), newPath(t, "second")
	testkit.Must(t, other.Node().Namesys.Publish(ctx, key, first))
	wantResolved(t, n, name.AsPath(), first)

	hook.before = func() error { return consensus.ErrNoLeader }
	_, err := n.Node().Namesys.Resolve(ctx, name.AsPath())
	if !errors.Is(err, consensus.ErrNoLeader) {
		t.Errorf("without a leader: %v", err)
	}
	hook.before = func() error {
		hook.before = pass
		return other.Node().Namesys.Publish(ctx, key, second)
	}
	wantResolved(t, n, name.AsPath(), second)
	below, err := path.Join(second, "below")
	testkit.Must(t, err)
	wantResolved(t, n, pathOf(t, name, "below"), below)

	passed = 1000 * time.Hour
	if _, done := n.Node().Namesys.(*nameSystem).resolveCached(ctx, name.AsPath()); done {
		t.Error("an expired record is used")
	}
}
