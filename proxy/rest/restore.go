package rest

import (
	"errors"
	"io"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

// RestoreParams reads the options of a restore from the query of a request.
func RestoreParams(r *http.Request) (how peer.RestoreRequest, err error) {
	query := r.URL.Query()
	how.Only = api.RestorePart{Name: query.Get("name"), Bucket: query.Get("bucket"),
		Pin: query.Get("pin")}
	for _, name := range []string{"name", "bucket", "pin"} {
		if values, set := query[name]; set && (len(values) > 1 || values[0] == "") {
			return how, badRequest("the parameter %s needs exactly one value", name)
		}
	}
	if how.Force, err = BoolParam(r, "force"); err != nil {
		return how, err
	}
	if how.PinsOnly, err = BoolParam(r, "pins-only"); err != nil {
		return how, err
	}
	if how.TakeOver, err = BoolParam(r, "take-over"); err != nil {
		return how, err
	}
	how.DryRun, err = BoolParam(r, "dry-run")
	return how, err
}

func (h *handlers) restore(r *http.Request) (any, error) {
	how, err := RestoreParams(r)
	if err != nil {
		return nil, err
	}
	return h.restoreBody(r, how)
}

// restorePlan is restore with dry-run=true.
func (h *handlers) restorePlan(r *http.Request) (any, error) {
	how, err := RestoreParams(r)
	if err != nil {
		return nil, err
	}
	how.DryRun = true
	return h.restoreBody(r, how)
}

// restorePart is restore for one name, bucket or pin.
func (h *handlers) restorePart(r *http.Request) (any, error) {
	how, err := RestoreParams(r)
	if err != nil {
		return nil, err
	}
	if how.Only.IsZero() {
		return nil, badRequest("set one of the parameters name, bucket and pin")
	}
	return h.restoreBody(r, how)
}

// restoreMissing is restore for the claims that the cluster lacks.
func (h *handlers) restoreMissing(r *http.Request) (any, error) {
	how, err := RestoreParams(r)
	if err != nil {
		return nil, err
	}
	how.Only.Missing = true
	return h.restoreBody(r, how)
}

// restoreBody buffers and checks the whole file before the first change.
func (h *handlers) restoreBody(r *http.Request, how peer.RestoreRequest) (any, error) {
	var file upload.Backlog
	defer file.Close()
	summary, err := backup.Read(io.TeeReader(r.Body, &file), backup.Visitor{})
	switch {
	case errors.Is(err, backup.ErrDamaged), errors.Is(err, backup.ErrVersion),
		errors.Is(err, backup.ErrIncomplete):
		return nil, fault.With(http.StatusBadRequest, err)
	case err != nil:
		return nil, err
	case summary.Pins == 0 && summary.Stock:
		return nil, badRequest("the file is empty")
	}
	how.Open, how.Summary, how.Accounts = file.Reader, summary, h.Accounts
	authz.Describe(r.Context(), "restore from a file")
	return h.Backups.Restore(r.Context(), how)
}
