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

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

// Request describes a restore.
type Request struct {
	// Open returns the file from its start. A restore may read it several times, and need not read it
	// to its end.
	Open    func() io.Reader
	Summary backup.Summary // from backup.Read, which has checked the whole file

	Force    bool // replaces the existing state
	PinsOnly bool // leaves the shared values as they are, and with them all resources
	Accounts Accounts

	// DryRun makes all checks, changes nothing, and returns the plan.
	DryRun bool
	// Only selects a single part or pin, which may be restored into a cluster that is in use.
	Only wire.RestorePart
	// Checked is called once, after all checks and before the first change. It may be nil. A dry run
	// does not call it.
	Checked func(context.Context) error
	// Resumed says that an earlier attempt of this request passed its checks, and was interrupted.
	// The cluster need not be empty then. A restore also finds that out by itself, see mark.go.
	Resumed bool
}

// Accounts is the part of the feature for accounts that a restore needs.
type Accounts interface {
	Keeper
	// HasQuota reports whether an account has a quota, including all acknowledged changes.
	HasQuota(ctx context.Context, account string) (bool, error)
	// HasAccount reports whether an account exists, as of the last call of HasQuota or later.
	HasAccount(account string) bool
}

// Secrets are the cluster's secrets, see package secrets.
type Secrets interface {
	Open(key string, sealed []byte) (plain []byte, err error)
	Opener(proof []byte) (open Unseal, ours bool)
	Accept(ctx context.Context, proof []byte) (ours bool, err error)
}

// Cluster has the parts of a peer that a restore needs.
type Cluster struct {
	State   *consensus.Consensus
	Pins    *pins.Pinset
	Secrets Secrets
	Now     func() time.Time // the cluster's time, from all members' clocks
	// Keepers own the values that belong to no resource.
	Keepers []Keeper
	// Revealer returns a function that decrypts the confidential values, for one pass over a file.
	Revealer func(Unseal) func(backup.Value) (backup.Value, error)
}

// Run replaces the pinset and the shared values with a backup, restores one thing from it, or adds
// the pins of an export from IPFS Cluster. After an error it may be repeated.
func Run(ctx context.Context, c Cluster, r Request) (wire.Restored, error) {
	j := &job{Request: r, Cluster: c, held: make(map[string]bool), settled: make(map[string]bool),
		inUse: make(map[string]bool), pinBatches: c.Pins.BeginRestore()}
	if err := j.check(ctx); err != nil {
		return wire.Restored{}, err
	}
	if r.DryRun {
		if err := j.copy(ctx); err != nil {
			return wire.Restored{}, err
		}
		j.done.Plan = j.plan.shown()
		return j.done, nil
	}
	err := j.apply(ctx)
	if err != nil && j.done != (wire.Restored{}) {
		err = fmt.Errorf("restored %d values and %d pins; repeating is safe: %w", j.done.Values,
			j.done.Pins, err)
	}
	return j.done, err
}

// job is a running restore. One goroutine reads the file, and another commits.
type job struct {
	Request
	Cluster

	// The results of check:
	began   uint64 // the last log entry before the restore
	reached string // see mark.Reached
	unseal  Unseal
	rules   []Rules
	held    map[string]bool // see Rules.Held
	part    *Part           // the part that Only selects; nil for a pin
	pin     *backup.Pin     // for Only.Pin, with the claims of accounts

	// These belong to the committing goroutine:
	settled map[string]bool // keys that a Change.Also wrote, and the merge has yet to reach
	inUse   map[string]bool // the owners whose claims stay because of writes during the restore
	unread  []string        // the first errors of unreadable records
	done    wire.Restored
	plan    plan

	pinBatches *pins.Restore
}

// keepsResources reports whether the restore leaves the records of all resources as they are.
func (j *job) keepsResources() bool {
	return j.PinsOnly || j.Only.Pin != "" || j.Summary.Values == j.Summary.Placement
}

// apply makes all changes.
func (j *job) apply(ctx context.Context) error {
	onlyPins := j.Summary.Stock || j.pin != nil
	// Mark before calling Checked, so that a resumed restore without a mark must have ended.
	if !onlyPins {
		if err := j.mark(ctx); err != nil {
			return err
		}
	}
	if j.Checked != nil {
		if err := j.Checked(ctx); err != nil {
			return err
		}
	}
	if onlyPins {
		return j.copy(ctx)
	}
	if !j.keepsResources() {
		if _, err := j.Secrets.Accept(ctx, j.Summary.Seal); err != nil { // imports the backup's data keys
			return err
		}
	}
	if err := j.copy(ctx); err != nil {
		return err
	}
	if err := j.finish(ctx); err != nil {
		return err
	}
	return j.unmark(ctx)
}

// finish makes the claims match the records, and calls each Rules.Finish. They can differ for
// Rules.Held, and in backups of releases before 0.4, which read values and pins at different times.
func (j *job) finish(ctx context.Context) error {
	repairs := pins.Repairs{HasQuota: j.Accounts.HasQuota, Unreadable: j.report,
		Drops: func(owner string) bool { return j.held[owner] || j.inUse[owner] }}
	if j.part != nil {
		repairs.Prefix = j.part.Claims
	}
	failures := []error{j.Pins.Repair(ctx, repairs)} // one failure must not hold up the others
	for _, r := range j.rules {
		if r.Finish != nil {
			failures = append(failures, r.Finish(consensus.AsOperator(ctx)))
		}
	}
	return errors.Join(failures...)
}

// report implements Source.Report.
func (j *job) report(err error) {
	if len(j.unread) < maxExamples && !slices.Contains(j.unread, err.Error()) {
		j.unread = append(j.unread, err.Error())
		j.done.Warning = fmt.Sprintf("some records are unreadable, so their %s may be incomplete: %s",
			strings.Join(j.parameters("s"), " or "), strings.Join(j.unread, "; "))
	}
}

// commit is one batch of changes. A dry run only adds it to the plan.
type commit func(context.Context) error

// copy reads the file once, and commits its values and pins in order.
func (j *job) copy(ctx context.Context) error {
	if j.pin != nil {
		return j.copyPin(ctx)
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

// merge passes the batches of the whole file to queue.
func (j *job) merge(ctx context.Context, queue func(commit) error) error {
	values := j.mergeValues(ctx, queue)
	defer values.current.stop()
	pins := j.mergePins(ctx, queue)
	defer pins.current.stop()
	visitor := backup.Visitor{Again: true, Pin: func(p backup.Pin) error {
		if err := values.end(); err != nil {
			return err
		}
		return pins.add(p)
	}}
	switch {
	case j.PinsOnly:
	case j.keepsResources(): // these values need no secret
		visitor.Value = values.add
	default:
		visitor.Value = j.revealing(values.add)
	}
	if _, err := backup.Read(j.Open(), visitor); err != nil {
		return err
	}
	if err := values.end(); err != nil {
		return err
	}
	return pins.end()
}

// revealing returns a visitor for one pass over the file, which passes decrypted values to f.
func (j *job) revealing(f func(backup.Value) error) func(backup.Value) error {
	reveal := j.Revealer(j.unseal)
	return func(saved backup.Value) error {
		v, err := reveal(saved)
		if err != nil {
			return err
		}
		return f(v)
	}
}

// savedValues implements Source.Values.
func (j *job) savedValues(spaces []string, f func(key string, data []byte) error) error {
	end := slices.MaxFunc(spaces, compareSpaces) + "/" + endOfKeys
	var refused error // the error of f, before backup.Read adds a line number
	_, err := backup.Read(j.Open(), backup.Visitor{
		Pin: func(backup.Pin) error { return errStopped },
		Value: j.revealing(func(v backup.Value) error {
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
