package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

// Request describes a restore.
type Request struct {
	// Open returns a reader at the start of the backup file. A restore may call it several times, and
	// need not read to the end.
	Open func() io.Reader
	// Summary describes the backup file. It comes from backup.Read, which has checked the whole file.
	Summary backup.Summary

	// Force allows the restore to replace the cluster's existing pins and values.
	Force bool
	// PinsOnly restores only pins. The replicated values stay unchanged, and so do all resources.
	PinsOnly bool
	Accounts Accounts

	// TakeOver lets the cluster replace the one that made the backup. Without it, the whole backup of
	// another cluster makes this one a trial, see package trial.
	TakeOver bool
	// Own says that the caller knows the backup to be this cluster's. A restore also recognizes that
	// by a member that the backup and the cluster have in common.
	Own bool

	// DryRun makes all checks, changes nothing, and returns the plan.
	DryRun bool
	// The field Only selects a single part or pin, or the missing claims. These may be restored into a
	// cluster that is in use.
	Only api.RestorePart
	// OnChecked is called once, after all checks and before the first change. It may be nil. A dry run
	// does not call it.
	OnChecked func(context.Context) error
	// Resumed says that an earlier attempt of this request passed its checks, and was interrupted. The
	// cluster need not be empty then. A restore also sets Resumed itself if it finds that attempt's
	// checkpoint.
	Resumed bool
}

// Accounts has the methods of the accounts feature that a restore needs.
type Accounts interface {
	RuleProvider
	// HasQuota reports whether an account has a quota. It first waits for all acknowledged changes.
	HasQuota(ctx context.Context, account string) (bool, error)
	// HasAccount reports whether an account exists. It does not wait, but sees all changes that the
	// last call of HasQuota has seen.
	HasAccount(account string) bool
}

// Secrets are the cluster's secrets, see package secrets.
type Secrets interface {
	Open(key string, sealed []byte) (plain []byte, err error)
	Opener(proof []byte) (open Unseal, ours bool)
	Accept(ctx context.Context, proof []byte) (ours bool, err error)
}

// Members has the methods of package members that a restore needs.
type Members interface {
	Upgrade(context.Context) (api.Upgrade, error)
	FinishUpgrade(context.Context) error
}

// Cluster has the components of a peer that a restore needs.
type Cluster struct {
	State   *consensus.Consensus
	Pins    *pins.Pinset
	Secrets Secrets
	Members Members
	Now     func() time.Time // the cluster's time, from all members' clocks
	// PublicByDefault says that the peer is in the public IPFS network, and no setting asks for that.
	PublicByDefault bool
	// RuleProviders lists the providers that are not a pins.Resource, such as the denylist.
	RuleProviders []RuleProvider
}

// Run replaces the pinset and the replicated values with a backup, restores one part of it, or adds
// the pins of an export from IPFS Cluster. After an error it may be repeated.
func Run(ctx context.Context, c Cluster, r Request) (api.Restored, error) {
	j := &job{Request: r, Cluster: c, heldOwners: make(map[string]bool),
		skipKeys: make(map[string]bool), inUse: make(map[string]bool)}
	if err := j.check(ctx); err != nil {
		return api.Restored{}, err
	}
	if err := j.finishUpgradeForTrial(ctx); err != nil {
		return api.Restored{}, err
	}
	if r.DryRun {
		if err := j.copy(ctx); err != nil {
			return api.Restored{}, err
		}
		j.result.Plan, j.result.Trial = j.plan.toAPI(), j.isTrial
		return j.result, nil
	}
	err := j.apply(ctx)
	if err != nil && j.result != (api.Restored{}) {
		err = fmt.Errorf("restored %d values and %d pins; repeating is safe: %w", j.result.Values,
			j.result.Pins, err)
	}
	j.result.Trial = j.isTrial
	return j.result, err
}

// job is a running restore. One goroutine reads the file, and another commits.
type job struct {
	Request
	Cluster

	// The following fields are set by job.check, before the restore changes anything.

	// startIndex is the index of the last log entry that this peer had applied before the restore.
	startIndex uint64
	// lastKey is the last key that an interrupted attempt has committed in the spaces whose rules set
	// Atomic. Without force, this attempt skips their values up to that key.
	lastKey string
	unseal  Unseal
	rules   []Rules
	// heldOwners has the owners whose claims the providers' rules keep until all values are restored,
	// see Rules.HeldOwners.
	heldOwners map[string]bool
	// part is the part that Request.Only selects. It is nil if the request selects a pin or nothing.
	part *Part
	// pin is the saved pin that Request.Only selects, without the claims of resources, or nil.
	pin *backup.Pin
	// isTrial is set if the cluster is a trial after this restore. trialOps begin or end the trial.
	isTrial  bool
	trialOps []pinset.Op

	// Only the goroutine that commits uses the following fields.

	// skipKeys has the keys that the merge must skip, because a provider's rule has already written
	// them together with an earlier key, see Change.ExtraOps.
	skipKeys map[string]bool
	inUse    map[string]bool // the owners whose claims stay because of writes during the restore
	// readErrors has the first few error messages about unreadable records, for the result's warning.
	readErrors []string
	result     api.Restored
	plan       plan

	pinBatches *pins.Restore
}

// keepsResources reports whether the restore leaves the records of all resources as they are.
func (j *job) keepsResources() bool {
	return j.PinsOnly || j.Only.Pin != "" || j.Summary.Values == j.Summary.Placement
}

// apply makes all changes.
func (j *job) apply(ctx context.Context) error {
	onlyPins := j.Summary.Stock || j.pin != nil || j.Only.Missing
	// Write the checkpoint before telling the caller that the checks have passed (Request.OnChecked).
	// If the caller later resumes the restore and no checkpoint exists, the earlier attempt must have
	// finished.
	if !onlyPins {
		if err := j.saveCheckpoint(ctx); err != nil {
			return err
		}
	}
	if j.OnChecked != nil {
		if err := j.OnChecked(ctx); err != nil {
			return err
		}
	}
	if onlyPins {
		return j.copy(ctx)
	}
	if !j.keepsResources() {
		// Import the keys that decrypt the backup's sealed values.
		if _, err := j.Secrets.Accept(ctx, j.Summary.Seal); err != nil {
			return err
		}
	}
	if err := j.copy(ctx); err != nil {
		return err
	}
	if err := j.finish(ctx); err != nil {
		return err
	}
	return j.deleteCheckpoint(ctx)
}

// finish makes the claims on pins match the restored records of their owners, and calls each
// Rules.Finish. Claims and records can differ for the owners in Rules.HeldOwners. They can also
// differ in a backup from before release 0.4, because its values and pins were read at different
// times.
func (j *job) finish(ctx context.Context) error {
	repairs := pins.RepairOptions{HasQuota: j.Accounts.HasQuota, Unreadable: j.report,
		Drops: func(owner string) bool { return j.heldOwners[owner] || j.inUse[owner] }}
	if j.part != nil {
		repairs.Prefix = j.part.ClaimPrefix
	}
	// Collect the errors, so that a failed repair or Rules.Finish does not prevent the later steps.
	failures := []error{j.Pins.Repair(ctx, repairs)}
	for _, r := range j.rules {
		if r.Finish != nil {
			failures = append(failures, r.Finish(authz.AsOperator(ctx)))
		}
	}
	return errors.Join(failures...)
}

// report implements Source.Report.
func (j *job) report(err error) {
	if len(j.readErrors) < maxExamples && !slices.Contains(j.readErrors, err.Error()) {
		j.readErrors = append(j.readErrors, err.Error())
		j.result.Warning = fmt.Sprintf("some records are unreadable, so their %s may be incomplete: %s",
			strings.Join(j.parameters("s"), " or "), strings.Join(j.readErrors, "; "))
	}
}

// commit is a function that commits one batch of changes. In a dry run it only adds them to the
// plan.
type commit func(context.Context) error

// copy reads the file once, and commits its values and pins in order.
func (j *job) copy(ctx context.Context) error {
	holders, err := j.savedHolders()
	if err != nil {
		return err
	}
	j.pinBatches = j.Pins.BeginRestore(holders)
	if j.pin != nil {
		return j.copyPin(ctx)
	}
	if j.Only.Missing {
		return j.copyMissing(ctx)
	}
	g, ctx := errgroup.WithContext(ctx)
	commits := make(chan commit, 1)
	g.Go(func() error {
		for next := range commits {
			if err := next(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	g.Go(func() error {
		defer close(commits)
		return j.merge(ctx, func(c commit) error { return syncs.Send(ctx, commits, c) })
	})
	return g.Wait()
}

// merge reads the whole backup file, compares it with the cluster's state, and passes each batch of
// changes to the callback queue.
func (j *job) merge(ctx context.Context, queue func(commit) error) error {
	values := j.mergeValues(ctx, queue)
	defer values.current.stop()
	pins := j.mergePins(ctx, queue)
	defer pins.current.stop()
	visitor := backup.Visitor{Verified: true, Pin: func(p backup.Pin) error {
		if err := values.end(); err != nil {
			return err
		}
		return pins.add(p)
	}}
	switch {
	case j.PinsOnly:
	// Only the values that say which peers keep the pins are restored. They need no decryption.
	case j.keepsResources():
		visitor.Value = values.add
	default:
		visitor.Value = j.decrypting(values.add)
	}
	if _, err := backup.Read(j.Open(), visitor); err != nil {
		return err
	}
	if err := values.end(); err != nil {
		return err
	}
	return pins.end()
}

// decrypting returns a callback for one pass over the backup file. It decrypts each value, and
// passes it to f.
func (j *job) decrypting(f func(backup.Value) error) func(backup.Value) error {
	return backup.Opening(func(label string, sealed []byte) ([]byte, error) {
		key, err := j.unseal(label, sealed)
		if err != nil {
			return nil, ErrOtherSecret
		}
		return key, nil
	}, f)
}

// savedValues implements Source.Values.
func (j *job) savedValues(spaces []string, f func(key string, data []byte) error) error {
	end := slices.MaxFunc(spaces, compareSpaces) + "/" + pins.EndOfKeys
	// refused keeps the callback's error apart, because backup.Read would add a line number to it.
	var refused error
	_, err := backup.Read(j.Open(), backup.Visitor{
		Pin: func(backup.Pin) error { return errStopped },
		Value: j.decrypting(func(v backup.Value) error {
			if slices.Contains(spaces, spaceOf(v.Key)) {
				refused = f(v.Key, v.Data)
			}
			if refused != nil || v.Key > end {
				return errStopped
			}
			return nil
		})})
	if errors.Is(err, errStopped) {
		return refused
	}
	return err
}
