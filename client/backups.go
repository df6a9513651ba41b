package client

import (
	"context"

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
	err = stream(ctx, c, route("POST /backups/jobs").withBody(r), func(j api.BackupJob) error {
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

// StopBackupJob stops the running job. Without one, it stops the members from reading the
// destinations of restores.
func (c *Client) StopBackupJob(ctx context.Context) error {
	return c.do(ctx, route("DELETE /backups/jobs"))
}

// BackupProblems calls f for each problem of the latest job.
func (c *Client) BackupProblems(ctx context.Context, f func(api.BackupProblem) error) error {
	return stream(ctx, c, route("GET /backups/problems"), f)
}
