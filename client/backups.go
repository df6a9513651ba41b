package client

import (
	"context"
	"io"

	"github.com/underlay/underlay/api"
)

// Backups describes the cluster's backups with content, without reading their destination.
func (c *Client) Backups(ctx context.Context) (api.Backups, error) {
	return call[api.Backups](ctx, c, route("GET /backups"))
}

// Snapshots lists the snapshots in a destination.
func (c *Client) Snapshots(ctx context.Context, at api.BackupPlace) (api.Snapshots, error) {
	return call[api.Snapshots](ctx, c, route("POST /backups/snapshots").withBody(at))
}

// RunBackupJob runs a backup, a check, a prune or a restore, and returns its last state, which may
// be a failure. It calls progress meanwhile, unless that is nil. If the call fails after the job
// has started, the job continues.
func (c *Client) RunBackupJob(ctx context.Context, r api.BackupRequest,
	progress func(api.BackupJob)) (last api.BackupJob, err error) {
	pattern := "POST /backups/jobs"
	if r.Only.Missing {
		pattern = "POST /backups/missing"
	}
	err = stream(ctx, c, route(pattern).withBody(r), func(j api.BackupJob) error {
		if last = j; progress != nil {
			progress(j)
		}
		return nil
	})
	filling := last.Filling != nil && !last.Filling.Settled()
	if err == nil && (last.ID == "" || !last.Ended() || filling) {
		err = ErrCutOff
	}
	return last, err
}

// StopBackupJob stops the running backup, check or prune. It never ends a restore: if there is only
// a restore, the error has [api.CodeNeedsForce].
func (c *Client) StopBackupJob(ctx context.Context) error {
	// A peer that does not know this route would end a restore at DELETE /backups/jobs.
	return c.do(ctx, route("POST /backups/stop"))
}

// AbandonRestores stops any running job, and stops the members from reading the destinations of
// restores. Content that they have not fetched stays missing.
func (c *Client) AbandonRestores(ctx context.Context) error {
	return c.do(ctx, route("DELETE /backups/jobs").flag("force", true))
}

// TakeOver ends the trial of a restore, so that the cluster replaces the original. It is
// idempotent.
func (c *Client) TakeOver(ctx context.Context) error {
	return c.do(ctx, route("POST /backups/take-over"))
}

// BackupProblems calls f for each problem of the latest job.
func (c *Client) BackupProblems(ctx context.Context, f func(api.BackupProblem) error) error {
	return stream(ctx, c, route("GET /backups/problems"), f)
}

// RestoreOptions configure a restore.
type RestoreOptions struct {
	Force    bool            // replace existing pins
	PinsOnly bool            // keep the cluster's keys, names and settings
	DryRun   bool            // change nothing, and return the plan
	TakeOver bool            // replace the backup's cluster, instead of beginning a trial
	Only     api.RestorePart // restore only the selected item
}

// Restore restores a file of Backup, which holds no content, or imports a state export of IPFS
// Cluster.
func (c *Client) Restore(ctx context.Context, file io.Reader,
	o RestoreOptions) (api.Restored, error) {
	// Each narrower restore has its own route, so a peer that ignores the options restores nothing.
	pattern := "POST /restore"
	switch {
	case o.Only.Missing:
		pattern += "/missing"
	case o.DryRun:
		pattern += "/plan"
	case !o.Only.IsZero():
		pattern += "/part"
	}
	return call[api.Restored](ctx, c, o.addTo(route(pattern)).withBody(file))
}

// addTo adds the options to the query of a request.
func (o RestoreOptions) addTo(r *request) *request {
	return r.flag("force", o.Force).flag("pins-only", o.PinsOnly).flag("dry-run", o.DryRun).
		flag("take-over", o.TakeOver).param("name", o.Only.Name).
		param("bucket", o.Only.Bucket).param("pin", o.Only.Pin)
}
