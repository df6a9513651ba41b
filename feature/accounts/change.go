package accounts

import (
	"context"
	"errors"
	"fmt"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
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
		// The requirement comes first, because it would see the edit's own operations.
		ops := append([]pinset.Op{r.requireUnchanged(ctx, b)}, e.ops...)
		done, err := r.values.CommitAtomic(ctx, ops...)
		if err != nil {
			return fmt.Errorf("change the credentials of the cluster: %w", err)
		}
		if err := done.Err(); !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}
