package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/httperr"
)

// Each member's record has the time of its upgrade. A member that is rolled back to the previous
// release rewrites its record without that time. The rollback period therefore restarts, whichever
// release the leader runs.

// rollbackPeriod is how long a cluster can still return to the previous release after its last
// member was upgraded. Then the upgrade is finished automatically.
const rollbackPeriod = 7 * 24 * time.Hour

// errOutdated reports members whose release prevents the finish of an upgrade.
var errOutdated = errors.New("not all members are known to run release " +
	capability.CurrentRelease)

// errUnfinishedUpgrade reports a cluster that may still have members older than the previous
// release.
var errUnfinishedUpgrade = httperr.With(http.StatusServiceUnavailable, errors.New(
	"the upgrade to release "+capability.PreviousRelease+" is not finished yet; upgrade or remove "+
		"any member that is older, or else wait for the check of old data"))

// Upgrade returns the progress of the upgrade to this release, from this peer's applied state.
func (m *Membership) Upgrade(ctx context.Context) (api.Upgrade, error) {
	u := api.Upgrade{From: capability.PreviousRelease, To: capability.CurrentRelease,
		Finished: capability.Finished(ctx, m.o.Consensus, capability.Current)}
	if u.Finished {
		return u, nil
	}
	outdated, last, err := m.Book.upgradeProgress(ctx)
	if err != nil {
		return api.Upgrade{}, err
	}
	u.Waiting = outdated
	if !last.IsZero() {
		u.RollbackUntil = last.Add(rollbackPeriod)
	}
	return u, nil
}

// upgradeProgress returns the names of the members that are not known to run this release. If all
// members run it, last is when the last of them was upgraded.
func (b *AddressBook) upgradeProgress(ctx context.Context) (outdated []string, last time.Time,
	err error) {
	ids, err := b.o.Consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return nil, last, fmt.Errorf("list the members: %w", err)
	}
	book, err := b.readLocal(ctx)
	if err != nil {
		return nil, last, err
	}
	outdated, last = b.contacts.upgradeProgress(b.o.Host.ID(), ids, book)
	return outdated, last, nil
}

// upgradeProgress returns the sorted names of the members with an older or unknown release, and the
// time of the last member's upgrade. The time is zero until all members have recorded an upgrade.
func (cs *Contacts) upgradeProgress(self peer.ID, ids []peer.ID,
	book map[peer.ID]member) (outdated []string, last time.Time) {
	recorded := true
	for _, id := range ids {
		record, c := book[id], cs.get(id)
		if id != self && c.lowestCapability(record) < capability.Current {
			outdated = append(outdated, cmp.Or(record.Name, c.Name, id.String()))
		}
		since := record.currentSince()
		recorded = recorded && !since.IsZero()
		if since.After(last) {
			last = since
		}
	}
	slices.Sort(outdated)
	if len(outdated) > 0 || !recorded {
		return outdated, time.Time{}
	}
	return nil, last
}

// lowestCapability returns the capability of another peer. If its hello and its record differ,
// either may be stale, so the lower number counts.
func (c contact) lowestCapability(record member) capability.Number {
	recorded := record.Capability
	switch {
	case c.rejection.reason != nil:
		return capability.Unknown
	case !c.known():
		return recorded
	// The peer has not written its record yet, so only its hello shows its capability.
	case recorded == capability.Unknown:
		return c.Capability
	}
	return min(recorded, c.Capability)
}

// currentSince returns when a member was upgraded to this release, or the zero time if it was not.
func (m member) currentSince() time.Time {
	if m.Capability < capability.Current {
		return time.Time{}
	}
	return m.Upgraded
}

// FinishUpgrade ends the period in which a rollback works. It is idempotent. The error is a
// conflict that names the members with an older or unknown release.
func (m *Membership) FinishUpgrade(ctx context.Context) error {
	return m.finish(ctx, capability.Current, m.checkAllUpgraded)
}

// finish repairs the data of earlier releases, and records that the upgrade to a capability is
// finished. It does neither if check fails.
func (m *Membership) finish(ctx context.Context, n capability.Number,
	check func(context.Context) error) error {
	err := m.o.Consensus.Barrier(ctx)
	if err == nil && !capability.Finished(ctx, m.o.Consensus, n) {
		if err = check(ctx); err == nil {
			err = m.repairOldData(ctx, n)
		}
	}
	if err == nil {
		err = capability.Finish(ctx, m.o.Consensus, n, m.Now(), check)
	}
	if err != nil {
		return fmt.Errorf("finish the upgrade: %w", err)
	}
	return nil
}

// repairOldData lets a full disk postpone a repair to the finish of the current upgrade. Deletions
// would free the disk, but they need the finish of the previous one.
func (m *Membership) repairOldData(ctx context.Context, n capability.Number) error {
	err := m.o.RepairOldData(ctx)
	if err != nil && ctx.Err() == nil {
		m.o.Logger.Warn("could not repair the data of an earlier release", "error", err)
	}
	if n == capability.Previous && errors.Is(err, consensus.ErrDiskFull) {
		return nil
	}
	return err
}

func (m *Membership) checkAllUpgraded(ctx context.Context) error {
	outdated, _, err := m.Book.upgradeProgress(ctx)
	if err != nil || len(outdated) == 0 {
		return err
	}
	return httperr.With(http.StatusConflict, fmt.Errorf("%w; upgrade or remove %s first", errOutdated,
		strings.Join(outdated, ", ")))
}

// FinishDueUpgrade finishes the upgrade if its rollback period has ended at the given time. Until
// then it makes no call to the leader.
func (m *Membership) FinishDueUpgrade(ctx context.Context, now time.Time) error {
	u, err := m.Upgrade(ctx)
	if err != nil || u.RollbackUntil.IsZero() || now.Before(u.RollbackUntil) {
		return err
	}
	if err := m.FinishUpgrade(ctx); err != nil {
		return err
	}
	m.o.Logger.Info("finished the upgrade; a rollback no longer works", "release", u.To)
	return nil
}

// finishNewCluster finishes the upgrade of a newly founded cluster at once, unless a member runs
// the previous release. Only the peer that proposed the first members does so, because only it
// knows that the cluster is new.
func (m *Membership) finishNewCluster(ctx context.Context) error {
	if !m.Joiner.proposed.Load() {
		return nil
	}
	if err := m.FinishUpgrade(ctx); err != nil && !errors.Is(err, errOutdated) {
		return err
	}
	m.Joiner.proposed.Store(false)
	return nil
}

// finishPreviousUpgrade finishes the upgrade to the previous release, without which this peer is
// not ready. That ends the rollback to the release before it.
func (m *Membership) finishPreviousUpgrade(ctx context.Context) error {
	if capability.Finished(ctx, m.o.Consensus, capability.Previous) {
		return nil
	}
	return m.finish(ctx, capability.Previous, m.checkNoOlderMember)
}

// checkNoOlderMember fails if a member older than the previous release may be receiving the log.
// The cluster could need its vote. A leader of this release has a majority without such members.
func (m *Membership) checkNoOlderMember(ctx context.Context) error {
	self := m.o.Host.ID()
	book, err := m.Book.readLocal(ctx)
	if err != nil || m.o.Consensus.Status().Leader == self {
		return err
	}
	ids, err := m.o.Consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return fmt.Errorf("list the members: %w", err)
	}
	for _, id := range ids {
		if id != self && m.Contacts.get(id).lowestCapability(book[id]) < capability.Previous {
			return errUnfinishedUpgrade
		}
	}
	return nil
}
