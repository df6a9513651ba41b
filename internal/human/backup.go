package human

import "github.com/underlay/underlay/api"

// Backup says how old the last complete backup is, or why there is none. It returns "" if the
// overview does not know.
func Backup(o api.Overview) string {
	if o.Backup == nil {
		return ""
	}
	text := lastBackup(o)
	if o.Backup.OwnDisk != "" {
		text += " The backups are " + SameDiskWarning(o.Backup.OwnDisk)
	}
	if o.Backup.OldSecret {
		text += " Keep the old secret until there is a complete backup with the new one."
	}
	return text
}

func lastBackup(o api.Overview) string {
	b := o.Backup
	text := "The last complete backup is from " + Ago(b.Complete, o.At)
	if b.Complete.IsZero() {
		text = "There is no complete backup"
	}
	switch {
	case !b.Destination && o.Answering() < len(o.Peers):
		return text + ", and no peer that answers has the setting backup.to."
	case !b.Destination:
		return text + ". To get backups, set backup.to to a directory or s3://BUCKET/PREFIX."
	case b.Running:
		return text + ". A backup is running."
	case b.Failing:
		return text + ". Backups are failing."
	case b.Incomplete:
		return text + ". The latest one is incomplete."
	case b.Every == 0:
		return text + ". There is no schedule; \"underlay backup\" makes one."
	case b.Complete.IsZero() && o.Pins > 0:
		return text + " yet."
	case b.Complete.IsZero():
		return text + " yet. The first one starts when the cluster has content. " +
			"\"underlay restore\" brings back an earlier cluster."
	}
	return text + "."
}

// RestoreProgress says that the holders are fetching the content of a restore, or returns "".
func RestoreProgress(b *api.BackupVitals) string {
	switch {
	case b == nil || !b.Filling:
		return ""
	case b.Unreadable:
		return "The holders are filling up after a restore, but a member cannot read the backup."
	}
	return "The holders are filling up after a restore; meanwhile the backup serves the content."
}
