// Package trial records whether a cluster is a trial: it was restored from the backup of another
// cluster, the original, which may still run. A trial has the original's secret, keys and settings,
// so it could change the original's backups, cold stores, names, certificates and CDN.
//
// Promise: a restore commits the mark before its first value. A peer that has applied a restored
// value has thus applied the mark too, and a stale read of the mark is enough.
//
// Not promised: that a member of an earlier release obeys the mark. Package restore therefore
// begins a trial only after the upgrade is finished.
//
// Start reading at [Check].
package trial

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
)

// ErrTrial refuses an action that could harm the original cluster.
var ErrTrial = httperr.With(http.StatusConflict, errors.New("this cluster is a trial of a "+
	"restore, and changes nothing that belongs to the original cluster; if the original is gone "+
	"for good, run \"underlay take-over\""))

// Mark is the record of a trial. Its space is in no backup, and no restore removes it.
type Mark struct {
	Taken time.Time `json:"taken"` // the time of the restored backup
}

// marks returns a table whose only record has the empty ID.
func marks(s records.State) records.Table[Mark] {
	return records.NewTable[Mark](s, space.Member+"/trial")
}

// Read returns the mark, linearizably unless ctx is stale. Its revision is 0 if the cluster is no
// trial.
func Read(ctx context.Context, s records.State) (records.Record[Mark], error) {
	r, err := marks(s).Get(ctx, "")
	if err != nil {
		return r, fmt.Errorf("find out whether this cluster is a trial: %w", err)
	}
	return r, nil
}

// Check returns nil only if the cluster is known to be no trial. Otherwise it returns [ErrTrial],
// or the error of the read. Call it after reading the restored values that the action needs.
func Check(ctx context.Context, s records.State) error {
	r, err := Read(ctx, s)
	if err == nil && r.Revision > 0 {
		return ErrTrial
	}
	return err
}

// Ignore returns nil for [ErrTrial], and any other error unchanged. Background work that pauses
// during a trial has not failed.
func Ignore(err error) error {
	if errors.Is(err, ErrTrial) {
		return nil
	}
	return err
}

// BeginOp returns the operation that makes the cluster a trial of the backup from a given time.
func BeginOp(taken time.Time) pinset.Op { return marks(nil).Put("", Mark{Taken: taken.UTC()}) }

// EndOp returns the operation that ends a trial, unless its mark has changed since the read.
func EndOp(r records.Record[Mark]) pinset.Op { return marks(nil).Delete(r) }
