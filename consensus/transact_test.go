package consensus

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// increment returns a decision that increases a counter, or fails when the counter has reached
// limit.
func increment(m *Consensus, limit int) func(context.Context) ([]pinset.Op, error) {
	return func(ctx context.Context) ([]pinset.Op, error) {
		v, err := m.Value(ctx, "space/counter")
		if err != nil && !errors.Is(err, state.ErrNotFound) {
			return nil, err
		}
		n, _ := strconv.Atoi(string(v.Data))
		if n >= limit {
			return nil, errFull
		}
		return []pinset.Op{
			pinset.SetValueOp("space/counter", []byte(strconv.Itoa(n+1))).IfRevision(v.Revision),
			pinset.SetValueOp(fmt.Sprintf("space/step/%d", n+1), nil).IfRevision(0),
		}, nil
	}
}

var errFull = errors.New("the counter is full")

// Concurrent decisions on one value, made on every peer, take effect one after the other. None is
// lost or applied twice, and none fails because of an old state.
func TestTransact(t *testing.T) {
	const each, clients = 10, 4
	tc := startCluster(t, 3, nil)
	ctx := limit(t)
	total := each * clients * len(tc.peers)
	var g errgroup.Group
	for _, m := range tc.peers {
		for range clients {
			g.Go(func() error {
				for range each {
					if _, err := m.Transact(ctx, increment(m.Consensus, total), CommitOptions{}); err != nil {
						return err
					}
				}
				return nil
			})
		}
	}
	testkit.Must(t, g.Wait())
	for _, m := range tc.peers {
		v, err := m.Value(ctx, "space/counter")
		if err != nil || string(v.Data) != strconv.Itoa(total) {
			t.Errorf("the counter is %q, %v, want %d", v.Data, err, total)
		}
		if steps, err := m.Values(ctx, "space/step/"); err != nil || len(steps) != total {
			t.Errorf("%d steps were made, %v, want %d", len(steps), err, total)
		}
		if _, err := m.Transact(ctx, increment(m.Consensus, total), CommitOptions{}); !errors.Is(err,
			errFull) {
			t.Errorf("one more: got error %v, want the decision's own", err)
		}
	}
}

// Transact decides again when a value to remove is gone. An invalid operation ends it with
// ErrInvalid.
func TestTransactFails(t *testing.T) {
	tc := startCluster(t, 1, nil)
	m, ctx := tc.peers[0], limit(t)
	decided := 0
	_, err := m.Transact(ctx, func(context.Context) ([]pinset.Op, error) {
		if decided++; decided == 1 {
			return []pinset.Op{pinset.SetValueOp("space/other", nil), pinset.DelValueOp("space/absent")}, nil
		}
		return nil, errFull
	}, CommitOptions{})
	if !errors.Is(err, errFull) || decided != 2 {
		t.Errorf("decided %d times, %v", decided, err)
	}
	if _, err := m.Value(ctx, "space/other"); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("a part of it took effect: %v", err)
	}
	if _, err := m.Transact(ctx, func(context.Context) ([]pinset.Op, error) {
		return []pinset.Op{pinset.SetValueOp("", nil)}, nil
	}, CommitOptions{}); !errors.Is(err, ErrInvalid) {
		t.Errorf("got error %v, want ErrInvalid", err)
	}
}
