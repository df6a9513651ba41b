package backups

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
)

// StartBackup starts a backup for the caller in ctx, and does not wait for it. The job outlives
// ctx, and Status reports its progress and its result. While another job runs, the error has the
// HTTP status 409. The console calls it, and checks the caller's scopes.
func (b *Backups) StartBackup(ctx context.Context) error {
	r, err := b.read(ctx)
	if err == nil {
		err = b.start(ctx, r.ledger, newJob(ctx, api.BackupRequest{Kind: api.JobBackup}), nil)
	}
	if errors.Is(err, errBusy) {
		err = fault.Errorf(http.StatusConflict,
			"%w; wait until it ends, or stop it with \"underlay backup stop\"", err)
	}
	if err != nil {
		return fmt.Errorf("cannot start a backup: %w", err)
	}
	return nil
}
