package capability

import (
	"context"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// finish records a finished upgrade. Its space is in no backup, and does not count as content. A
// restore therefore neither finishes an upgrade nor reopens one.
type finish struct {
	Capability Number    `json:"capability"`
	At         time.Time `json:"at"`
}

// FinishKey is the key of the record of a finished upgrade.
const FinishKey = space.Member + "/upgrade"

// finishes returns a table whose only record has the empty ID.
func finishes(s records.State) records.Table[finish] {
	return records.NewTable[finish](s, FinishKey)
}

// Finished reports whether the cluster has finished its upgrade to a number. It reads one value of
// this peer's applied state, and calls no other peer. It returns false if that read fails.
func Finished(ctx context.Context, s records.State, n Number) bool {
	r, err := finishes(s).Get(consensus.WithStale(ctx), "")
	return err == nil && r.Revision > 0 && r.Value.Capability >= n
}

// Finish records that the upgrade to a number is finished, unless check fails. It writes nothing if
// the upgrade is finished already. The caller must run a barrier first, so that check sees all
// members.
func Finish(ctx context.Context, s records.State, n Number, now time.Time,
	check func(context.Context) error) error {
	table := finishes(s)
	_, err := s.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		r, err := table.Get(ctx, "")
		if err != nil || r.Value.Capability >= n {
			return nil, err
		}
		if err := check(ctx); err != nil {
			return nil, err
		}
		r.Value = finish{Capability: n, At: now.UTC()}
		return []pinset.Op{table.Set(r)}, nil
	}, consensus.CommitOptions{})
	return err
}
