package restore

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/httperr"
)

var errTrialNeedsUpgrade = httperr.With(http.StatusConflict, errors.New("the backup is from "+
	"another cluster, and a trial needs the finished upgrade; run \"underlay upgrade finish\", or "+
	"use take-over=true if the original cluster is gone for good"))

var errAlreadyTrial = httperr.NeedsForce(errors.New("this cluster is restored already, as a " +
	"trial; run \"underlay take-over\" to keep its state, or use force=true to restore it again"))

// isWhole reports whether the request restores all of a cluster.
func (r Request) isWhole() bool { return !r.PinsOnly && r.Only.IsZero() && !r.Summary.Stock }

// decideTrial sets j.isTrial and j.trialOps. The whole backup of another cluster begins a trial,
// Request.TakeOver ends one, and any other restore leaves the cluster as it is.
func (j *job) decideTrial(ctx context.Context) error {
	mark, err := trial.Read(ctx, j.State)
	if err != nil {
		return err
	}
	own, err := j.isOwn(ctx)
	if err != nil {
		return err
	}
	switch {
	case j.TakeOver:
		if mark.Revision > 0 {
			j.trialOps = []pinset.Op{trial.EndOp(mark)}
		}
	case own || !j.isWhole():
		j.isTrial = mark.Revision > 0
	default:
		j.isTrial, j.trialOps = true, []pinset.Op{trial.BeginOp(j.Summary.Taken)}
	}
	return nil
}

// isOwn reports whether the backup is this cluster's. An old file lists no members; it is foreign
// only to a cluster without pins.
func (j *job) isOwn(ctx context.Context) (bool, error) {
	if j.Own || len(j.Summary.Members) > 0 {
		return j.Own || slices.ContainsFunc(j.Summary.Members, j.State.RaftConfig.IsMember), nil
	}
	err := j.refuseIfPinned(ctx, errNotEmpty)
	if errors.Is(err, errNotEmpty) {
		return true, nil
	}
	return false, err
}

// finishUpgradeForTrial makes sure that no member of the previous release can ignore a trial. A new
// cluster may be ready a moment before its upgrade is finished, so the restore finishes it if the
// cluster has no pins. A dry run only checks that it could.
func (j *job) finishUpgradeForTrial(ctx context.Context) error {
	if !j.isTrial || capability.Finished(ctx, j.State, capability.Release09) {
		return nil
	}
	if err := j.refuseIfPinned(ctx, errTrialNeedsUpgrade); err != nil {
		return err
	}
	switch u, err := j.Members.Upgrade(ctx); {
	case len(u.Waiting) > 0:
		return errTrialNeedsUpgrade
	case err != nil || j.DryRun:
		return err
	}
	return j.Members.FinishUpgrade(authz.AsSideEffect(ctx))
}
