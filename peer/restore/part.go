package restore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/pins/replication"
)

// This file has the checks for the restore of a single part or pin.

// selections returns the request's Selection for each registered PartProvider, in the order of
// their registration.
func (j *job) selections() (all []Selection) {
	for _, r := range slices.Backward(j.Pins.Resources.All()) {
		if k, ok := r.(PartProvider); ok {
			all = append(all, k.Selection(j.Only))
		}
	}
	return all
}

// parameters returns the Selection.Parameter of each PartProvider, such as "bucket", with suffix
// appended.
func (j *job) parameters(suffix string) (names []string) {
	for _, s := range j.selections() {
		names = append(names, s.Parameter+suffix)
	}
	return names
}

// checkOneSelection refuses a request that sets more than one of these: a part, a pin, PinsOnly.
func (j *job) checkOneSelection() error {
	limits := []bool{j.Only.Pin != "", j.PinsOnly}
	for _, s := range j.selections() {
		limits = append(limits, s.NotFound != nil)
	}
	if len(slices.DeleteFunc(limits, func(set bool) bool { return !set })) <= 1 {
		return nil
	}
	return refuse(http.StatusBadRequest, "%s and pins-only exclude each other",
		strings.Join(append(j.parameters(""), "pin"), ", "))
}

// notFound returns the error for a selected part that no provider has found in the backup.
func (j *job) notFound() error {
	for _, s := range j.selections() {
		if s.NotFound != nil {
			return s.NotFound
		}
	}
	return refuse(http.StatusNotFound, "this peer has no feature that restores the selected thing")
}

// checkPart fails if the backup does not have the selected part, or the cluster is missing the
// part's account. It also fails if the part already exists, unless the restore is forced or
// resumed.
func (j *job) checkPart(ctx context.Context) error {
	if j.Only.IsZero() {
		return nil
	}
	if j.part == nil {
		return j.notFound()
	}
	j.part.Prefixes = append(j.part.Prefixes, replication.KeyOfOwner(j.part.ClaimPrefix))
	if err := j.checkAccount(ctx, j.part.Label, j.part.Account); err != nil {
		return err
	}
	return j.checkAbsent(j.part.Label, j.part.Exists)
}

func (j *job) checkAbsent(what string, exists bool) error {
	if !exists || j.Force || j.Resumed {
		return nil
	}
	return httperr.NeedsForce(
		fmt.Errorf("%s exists; use force=true to replace it with the one in the backup", what))
}

// checkAccount fails if the cluster is missing the account that owns a selected part or pin.
func (j *job) checkAccount(ctx context.Context, what, account string) error {
	if exists, err := j.hasAccount(ctx, account); err != nil || exists {
		return err
	}
	return refuse(http.StatusConflict, "%s belonged to %q, and this cluster has no such account; "+
		"a restore of the whole backup brings its accounts back", what, account)
}

// hasAccount reports whether the cluster has an account. The operator's has the empty name.
func (j *job) hasAccount(ctx context.Context, account string) (bool, error) {
	if account == "" {
		return true, nil
	}
	_, err := j.Accounts.HasQuota(ctx, account) // waits for all acknowledged changes
	return err == nil && j.Accounts.HasAccount(account), err
}

// findPin reads the pin that Request.Only selects from the backup into j.pin. It drops the claims
// of resources, such as buckets, and checks that the pin can be restored.
func (j *job) findPin(ctx context.Context) error {
	saved, err := j.savedPin()
	if err != nil {
		return err
	}
	pin, direct := withClaimsOf(saved, func(owner string) bool { return !authz.IsResource(owner) })
	switch {
	case !direct:
		return refuse(http.StatusConflict, "the backup has %s only as the content of %q; restore that "+
			"%s instead, or repeat that request", saved.Cid, saved.Name,
			strings.Join(j.parameters(""), " or "))
	case saved.Type != clusterapi.DataType:
		return refuse(http.StatusConflict, "%s is part of a sharded pin, which cannot be restored "+
			"alone; use pins-only=true", saved.Cid)
	case !slices.ContainsFunc(pin.Claims, j.isUnexpired):
		return refuse(http.StatusConflict, "the pin of %s has expired since the backup; pin it again",
			saved.Cid)
	}
	j.pin = &pin
	what := "the pin of " + pin.Cid.String()
	for _, c := range pin.Claims {
		if err := j.checkAccount(ctx, what, c.Owner); err != nil {
			return err
		}
	}
	current, err := j.currentPin(ctx)
	if err != nil {
		return err
	}
	replaced := func(c backup.Claim) bool { return !j.keepsClaimsOf(c.Owner) }
	return j.checkAbsent(what, slices.ContainsFunc(current.Claims, replaced))
}

func (j *job) isUnexpired(c backup.Claim) bool { return !c.Pin.ExpiredAt(j.Now()) }

// savedPin reads the pin that Request.Only selects from the backup.
func (j *job) savedPin() (found backup.Pin, err error) {
	c, err := clusterapi.DecodeCid(j.Only.Pin)
	if err != nil {
		return found, refuse(http.StatusBadRequest, "%q is not a CID: %w", j.Only.Pin, err)
	}
	_, err = backup.Read(j.Open(), backup.Visitor{Verified: true, Pin: func(p backup.Pin) error {
		if found = p; p.Cid.Equals(c) {
			return errStopped
		}
		return nil
	}})
	if err == nil {
		return found, refuse(http.StatusNotFound, "the backup has no pin of %s; check the CID and its "+
			"version, or choose another backup", c)
	}
	if errors.Is(err, errStopped) {
		return found, nil
	}
	return found, err
}
