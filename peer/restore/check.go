package restore

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

var (
	errNotEmpty = httperr.NeedsForce(
		errors.New("the cluster already has pins; use force=true to replace them all"))
	errValuesExist = httperr.NeedsForce(errors.New("the cluster already has keys, " +
		"settings, files, requests or a denylist; use force=true to replace them all, or " +
		"pins-only=true to keep them"))
	// ErrOtherSecret is the error for a backup whose values this cluster cannot decrypt.
	ErrOtherSecret = httperr.With(http.StatusConflict, errors.New("the backup was made with another "+
		"cluster secret, so its keys and settings cannot be read; give the cluster that secret with "+
		`"underlay secret rotate --file", or use pins-only=true`))
)

func refuse(status int, format string, args ...any) error {
	return httperr.With(status, fmt.Errorf(format, args...))
}

// check returns an error if the restore cannot or must not run, and collects the providers' rules.
// It changes nothing in the cluster.
func (j *job) check(ctx context.Context) error {
	if err := j.checkRequest(); err != nil {
		return err
	}
	// State.Pins is called for its side effects: it fails unless ctx acts for an account or the
	// operator, and it waits until this peer has applied all acknowledged changes.
	if _, err := j.State.Pins(ctx); err != nil {
		return err
	}
	j.startIndex = j.State.Applied()
	if err := j.decideTrial(ctx); err != nil {
		return err
	}
	switch {
	case j.Only.Missing && j.Summary.Stock:
		return refuse(http.StatusBadRequest, "the file is no backup of underlay, and has no claims")
	case j.Only.Missing:
		return CheckMissing(j.Request)
	case j.Only.Pin != "":
		return j.findPin(ctx)
	case j.Summary.Stock && j.Only.IsZero():
		return nil
	}
	if err := j.loadCheckpoint(ctx); err != nil {
		return err
	}
	mustBeEmpty := !j.Force && !j.Resumed && j.Only.IsZero()
	if mustBeEmpty && j.TakeOver && len(j.trialOps) > 0 {
		return errAlreadyTrial
	}
	if mustBeEmpty {
		if err := j.refuseIfPinned(ctx, errNotEmpty); err != nil {
			return err
		}
	}
	if j.keepsResources() {
		return j.checkPart(ctx)
	}
	var ours bool
	if j.unseal, ours = j.Secrets.Opener(j.Summary.Seal); !ours {
		return ErrOtherSecret
	}
	if mustBeEmpty {
		if err := j.checkNoValues(ctx); err != nil {
			return err
		}
	}
	if err := j.collectRules(ctx); err != nil {
		return err
	}
	return j.checkPart(ctx)
}

// refuseIfPinned returns refusal if the cluster has any pin.
func (j *job) refuseIfPinned(ctx context.Context, refusal error) error {
	return pins.EachSaved(ctx, j.State, func(backup.Pin) error { return refusal })
}

func (j *job) checkRequest() error {
	if err := j.checkOneSelection(); err != nil {
		return err
	}
	if j.Summary.Private && j.PublicByDefault {
		return refuse(http.StatusConflict, "the backup is from a private cluster, and this peer would "+
			"publish its content; set public_network on all peers to false, or to true if you want that")
	}
	if j.TakeOver && !j.isWhole() {
		return refuse(http.StatusBadRequest, "take-over applies only to the restore of a whole cluster")
	}
	if j.Force && !j.Summary.Stock && !j.Summary.Sorted {
		return refuse(http.StatusBadRequest, "%w: its pins are not in order", backup.ErrDamaged)
	}
	return nil
}

// checkNoValues fails if the cluster has values that a restore may replace only with Request.Force.
func (j *job) checkNoValues(ctx context.Context) error {
	return j.eachKey(ctx, keyRange{"", pins.EndOfKeys}, func(key string) error {
		if !space.Of(key).Overwritten {
			return errValuesExist
		}
		return nil
	})
}

// collectRules collects the rules of all providers, including the accounts and the resources.
func (j *job) collectRules(ctx context.Context) error {
	providers := append([]RuleProvider{j.Accounts}, j.RuleProviders...)
	for _, r := range j.Pins.Resources.All() {
		if k, ok := r.(RuleProvider); ok {
			providers = append(providers, k)
		}
	}
	from := Source{Only: j.Only, Force: j.Force, Taken: j.Summary.Taken, Trial: j.isTrial,
		Values: j.savedValues, Unseal: j.unseal, Report: j.report}
	for _, k := range providers {
		r, err := k.RestoreRules(authz.AsOperator(ctx), from)
		if err != nil {
			return err
		}
		j.rules = append(j.rules, r)
		for _, owner := range r.HeldOwners {
			j.heldOwners[owner] = true
		}
		if r.Part != nil {
			j.part = r.Part
		}
	}
	return nil
}
