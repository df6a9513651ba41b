package accounts

import (
	"context"
	"errors"
	"fmt"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// edit collects the operations of one commit. The embedded snapshot is the state before the commit.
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

// changeKey is the key of an empty value, with which release 0.5 detected concurrent changes. Old
// states and backups have it.
const changeKey = prefix + "change"

// change calls decide with the current credentials, and commits the resulting edit. It retries
// after a conflicting commit. It returns once no peer trusts its cache of the old credentials.
//
// The errors are those of decide, of Barrier and of Commit.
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
		// The first operation checks that the credentials are unchanged. It must come first, because the
		// edit's own writes would make that check fail.
		ops := append([]pinset.Op{b.unchanged}, e.ops...)
		done, err := r.values.Commit(ctx, consensus.CommitOptions{Atomic: true}, ops...)
		if err != nil {
			return fmt.Errorf("change the credentials of the cluster: %w", err)
		}
		if err := done.Err(); !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}
