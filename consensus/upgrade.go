package consensus

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
)

// FinishKey is the key under which package capability records that the upgrade is finished. Release
// 0.5 added that record together with requirements, so its existence shows that all members support
// requirements.
const FinishKey = space.Member + "/upgrade"

// finishPoll is the pause between two reads of FinishKey while a commit waits for it.
const finishPoll = 20 * time.Millisecond

// ErrUnfinishedUpgrade reports a cluster that may still have members older than the previous
// release. Nothing was changed.
var ErrUnfinishedUpgrade = httperr.With(http.StatusServiceUnavailable, errors.New(
	"the upgrade to release 0.6 is not finished yet; upgrade or remove any member that is older, "+
		"or else wait for the check of old data"))

// awaitFinish keeps requirements out of the log until FinishKey exists. It waits for at most
// CommitTimeout, because a new or just upgraded cluster writes that key within moments.
func (c *Consensus) awaitFinish(ctx context.Context, ops []pinset.Op) error {
	if !slices.ContainsFunc(ops, pinset.Op.IsRequirement) {
		return nil
	}
	for began := time.Now(); time.Since(began) < c.opts.CommitTimeout; {
		_, err := c.Value(WithStale(WithoutReadSnapshot(ctx)), FinishKey)
		if !errors.Is(err, state.ErrNotFound) {
			return err
		}
		if !syncs.Sleep(ctx, finishPoll) {
			break
		}
	}
	return ErrUnfinishedUpgrade
}
