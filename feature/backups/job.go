package backups

import (
	"context"
	"crypto/rand"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/folder"
)

// job is the record of a job. api.BackupJob explains most fields.
type job struct {
	ID string `json:"id"`
	jobRequest
	Scheduled bool `json:"scheduled,omitempty"`
	// Starter and Source are the account and the origin of the job's request, for the audit log.
	Starter string       `json:"starter,omitempty"`
	Source  authz.Source `json:"source,omitzero"`

	Place    string `json:"place"`
	Peer     string `json:"peer"`
	PeerName string `json:"peer_name"`
	// Attempt increases whenever an attempt begins or the job is reassigned. Only the latest attempt
	// may change the job's record.
	Attempt int `json:"attempt"`
	// Began is set when a restore has passed its checks. Later attempts restore the same Snapshot.
	Began bool `json:"began,omitempty"`
	Older bool `json:"older,omitempty"` // the restored Snapshot is not the latest

	State   string    `json:"state"`
	Started time.Time `json:"started"`
	Updated time.Time `json:"updated"`
	Step    string    `json:"step,omitempty"`
	Read    uint64    `json:"read"`
	Written uint64    `json:"written"`
	Error   string    `json:"error,omitempty"`
	Status  int       `json:"status,omitempty"`
	Warning string    `json:"warning,omitempty"`

	Snapshot     *repository.Summary     `json:"snapshot,omitempty"`
	Pruned       *repository.PruneResult `json:"pruned,omitempty"`
	Check        *repository.CheckResult `json:"check,omitempty"`
	Restored     *restoreResult          `json:"restored,omitempty"`
	Problems     []repository.Problem    `json:"problems,omitempty"`
	ProblemCount int                     `json:"problem_count,omitempty"`
	Shortfall    shortfall               `json:"shortfall,omitzero"`
}

// advance copies the progress of a run into the stored job. It does not overwrite the field
// Restored, because the commit that sets the field may take effect even if it returns an error.
func (j *job) advance(progress job, now time.Time) {
	progress.Restored, progress.Updated = j.Restored, now.UTC()
	*j = progress
}

// jobRequest is the stored form of api.BackupRequest.
type jobRequest struct {
	Kind     string      `json:"kind"`
	Where    location    `json:"where,omitzero"`
	TakeOver bool        `json:"take_over,omitempty"`
	DryRun   bool        `json:"dry_run,omitempty"`
	IDPrefix string      `json:"wanted,omitempty"` // the start of a snapshot's ID
	Force    bool        `json:"force,omitempty"`
	PinsOnly bool        `json:"pins_only,omitempty"`
	Only     restorePart `json:"only,omitzero"`

	Unverified  bool `json:"unverified,omitempty"`
	AllowPublic bool `json:"allow_public,omitempty"`
	Purge       bool `json:"purge,omitempty"`
}

// restorePart is the stored form of api.RestorePart.
type restorePart struct {
	Name    string `json:"name,omitempty"`
	Bucket  string `json:"bucket,omitempty"`
	Pin     string `json:"pin,omitempty"`
	Missing bool   `json:"missing,omitempty"`
}

// restoreResult is the stored form of api.Restored.
type restoreResult struct {
	Values  int    `json:"values"`
	Pins    int    `json:"pins"`
	Removed int    `json:"removed"`
	Warning string `json:"warning,omitempty"`
	Trial   bool   `json:"trial,omitempty"`
}

// newJob returns the job for a request of the caller in ctx.
func newJob(ctx context.Context, r api.BackupRequest) *job {
	j := &job{ID: strings.ToLower(rand.Text()[:12]), State: api.JobRunning,
		Starter: authz.OwnerOf(ctx).Name,
		jobRequest: jobRequest{Kind: r.Kind, Where: locationOf(ctx, r.BackupPlace), TakeOver: r.TakeOver,
			DryRun: r.DryRun, IDPrefix: r.Snapshot, Force: r.Force, PinsOnly: r.PinsOnly,
			Only: restorePart(r.Only), Unverified: r.Unverified, AllowPublic: r.AllowPublic,
			Purge: r.Purge}}
	if a := authz.ActionOf(ctx); a != nil {
		j.Source = a.Source
	}
	return j
}

func (j *job) ended() bool { return j.State != api.JobRunning }

// warn adds a line to the job's warning, unless the warning already contains it.
func (j *job) warn(line string) {
	if !strings.Contains(j.Warning, line) {
		j.Warning = strings.TrimPrefix(j.Warning+"\n"+line, "\n")
	}
}

// finish ends the job, and removes the destination's access key from its record.
func (j *job) finish(state string, now time.Time) {
	j.State, j.Step, j.Updated = state, "", now.UTC()
	j.Where.S3 = folder.Access{}
}

func (j *job) toAPI() api.BackupJob {
	shown := api.BackupJob{ID: j.ID, Kind: j.Kind, Scheduled: j.Scheduled, Place: j.Place,
		Peer: j.Peer, PeerName: j.PeerName, State: j.State, Started: j.Started, Updated: j.Updated,
		Step: j.Step, Read: j.Read, Written: j.Written, Error: j.Error, Status: j.Status,
		Snapshot: apiSnapshot(j.Snapshot), Pruned: (*api.Pruned)(j.Pruned),
		Check: (*api.BackupCheck)(j.Check), ProblemCount: j.ProblemCount, Warning: j.Warning}
	if r := j.Restored; r != nil {
		shown.Restored = &api.Restored{Values: r.Values, Pins: r.Pins, Removed: r.Removed,
			Warning: r.Warning, Trial: r.Trial}
	}
	for _, p := range j.Problems {
		shown.Problems = append(shown.Problems, api.BackupProblem(p))
	}
	return shown
}
