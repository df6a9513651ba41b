package rest

import (
	"context"
	"errors"
	"io"
	"net/http"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

// Backups writes and restores backups, see peer.Peer.
type Backups interface {
	Backup(ctx context.Context) (write func(io.Writer) error, err error)
	Restore(ctx context.Context, r peer.RestoreRequest) (wire.Restored, error)
}

// backup streams the pinset and the shared values.
func (a *handlers) backup(w http.ResponseWriter, r *http.Request) error {
	write, err := a.Backups.Backup(r.Context())
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Trailer", fault.StreamError)
	if err := write(w); err != nil { // without its last line, the file is known to be incomplete
		w.Header().Set(fault.StreamError, err.Error())
		a.Logger.Warn("backup failed", "error", err)
	}
	return nil
}

// restore buffers and checks the whole file before the first change.
func (a *handlers) restore(r *http.Request) (any, error) {
	force, err := boolParam(r, "force")
	if err != nil {
		return nil, err
	}
	pinsOnly, err := boolParam(r, "pins-only")
	if err != nil {
		return nil, err
	}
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
	return a.Backups.Restore(r.Context(), peer.RestoreRequest{Open: file.Reader, Summary: summary,
		Force: force, PinsOnly: pinsOnly, Accounts: a.Accounts})
}
