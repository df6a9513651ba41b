package peer

import (
	"context"
	"fmt"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/peer/pins"
)

// FinishUpgrade ends the period in which a rollback works, see [members.Membership.FinishUpgrade].
func (p *Peer) FinishUpgrade(ctx context.Context) (api.Upgrade, error) {
	authz.Describe(ctx, "finish the upgrade to release %s", capability.CurrentRelease)
	if err := p.members.FinishUpgrade(ctx); err != nil {
		return api.Upgrade{}, err
	}
	// Wait until this peer has applied the finish of the upgrade, so that the result shows it.
	if err := p.consensus.Barrier(ctx); err != nil {
		return api.Upgrade{}, err
	}
	return p.members.Upgrade(ctx)
}

// upgrade returns the progress of the upgrade, or nil if it is unknown, as outside a cluster.
func (p *Peer) upgrade(ctx context.Context) *api.Upgrade {
	u, err := p.members.Upgrade(ctx)
	if err != nil {
		return nil
	}
	return &u
}

// finishUpgradeTask returns the leader task that finishes an upgrade a week after all members were
// upgraded.
func (p *Peer) finishUpgradeTask() leadertask.Task {
	return leadertask.Task{Name: "finish the upgrade", First: time.Minute, Every: time.Minute,
		Do: func(ctx context.Context) (more bool, err error) {
			return false, p.members.FinishDueUpgrade(ctx, p.Now())
		}}
}

// repairOldData runs the repairs of all resources, see [pins.OldDataRepairer].
func (p *Peer) repairOldData(ctx context.Context) error {
	for _, r := range p.pinset.Resources.All() {
		if repairer, ok := r.(pins.OldDataRepairer); ok {
			if err := repairer.RepairOldData(authz.AsOperator(ctx)); err != nil {
				return fmt.Errorf("repair the %s of earlier releases: %w", r.Kind().Name, err)
			}
		}
	}
	return nil
}
