package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// edit collects the operations of one change. Its snapshot has the state before them.
type edit struct {
	*snapshot
	ops []pinset.Op
}

// put stores a credential or an account.
func (e *edit) put(key string, record any) {
	format := version
	if c, ok := record.(*credential); ok {
		format = c.version()
	}
	e.ops = append(e.ops, records.Table[any]{Codec: records.JSON[any](format)}.Put(key, record))
}

func (e *edit) delete(key string) { e.ops = append(e.ops, pinset.DelValueOp(key)) }

// change commits the edit that decide makes to the current credentials. It calls decide again if
// another change comes first. It returns when no peer trusts the old credentials any more.
//
// The errors are those of decide, of Barrier and of CommitAtomic.
func (r *Registry) change(ctx context.Context, decide func(*edit) error) error {
	for {
		b, err := r.refresh(ctx)
		if err != nil {
			return err
		}
		e := &edit{snapshot: b}
		if err := decide(e); err != nil {
			return err
		}
		unchanged := pinset.SetValueOp(changeKey, nil).IfRevision(b.revision)
		done, err := r.values.CommitAtomic(ctx, append(e.ops, unchanged)...)
		if err != nil {
			return fmt.Errorf("change the credentials of the cluster: %w", err)
		}
		if err := done.Err(); err == nil {
			return r.settle(ctx, done.Index)
		} else if !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}

// settle waits until every peer has applied an entry, or no longer trusts its old credentials. If
// ctx ends first, the outcome is unknown.
func (r *Registry) settle(ctx context.Context, index uint64) error {
	over := time.Now().Add(trustOver)
	if _, err := r.read(ctx, time.Time{}); err != nil {
		return err
	}
	if r.allKnow(ctx, index, over) || syncs.Sleep(ctx, time.Until(over)) {
		return nil
	}
	return fmt.Errorf("wait until all peers have the change: %w: %w", consensus.ErrUnknownOutcome,
		ctx.Err())
}

// allKnow reports whether all members have applied an entry before the deadline.
func (r *Registry) allKnow(ctx context.Context, index uint64, deadline time.Time) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	answers, err := r.applied.Others(ctx, logIndex{index})
	return err == nil &&
		!slices.ContainsFunc(answers, func(a link.Answer[struct{}]) bool { return a.Err != nil })
}

type logIndex struct {
	Index uint64 `json:"index,string"`
}

// awaitApplied returns when this peer has applied an entry.
func (r *Registry) awaitApplied(ctx context.Context, at logIndex) (none struct{}, err error) {
	if _, err = r.values.NextValues(ctx, space.Access, max(at.Index, 1)-1); err == nil {
		_, err = r.read(ctx, time.Time{})
	}
	return none, err
}
