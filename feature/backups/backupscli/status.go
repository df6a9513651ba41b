package backupscli

import (
	"context"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// backupFields are the fields about backups in the JSON of "underlay status".
type backupFields struct {
	Backup struct {
		api.BackupVitals
		// Age is the number of seconds since the last complete backup, or nil if there is no such backup.
		Age *int64 `json:"age"`
	} `json:"backup"`
}

// backupStatus describes the latest backup, and a restore whose content is still being fetched.
func backupStatus(_ context.Context, _ *cli.Session, o api.Overview) (status cli.Status) {
	if o.Backup == nil {
		return status
	}
	var fields backupFields
	fields.Backup.BackupVitals = *o.Backup
	if complete := o.Backup.Complete; !complete.IsZero() {
		fields.Backup.Age = new(max(0, int64(o.At.Sub(complete).Seconds())))
	}
	status.Protection.Fields = fields
	if text := human.Backup(o); text != "" {
		status.Protection.Lines = []string{"Backup  " + text}
	}
	if text := human.RestoreProgress(o.Backup); text != "" {
		status.Availability = []string{text}
	}
	return status
}
