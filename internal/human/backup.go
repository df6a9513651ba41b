package human

import (
	"strings"

	"github.com/underlay/underlay/api"
)

// Trial describes the trial of a restore, and TakeOver says how it ends.
const (
	Trial = "This cluster is a trial of a restore: it makes no backups, publishes no names, orders " +
		"no certificates and purges no CDN."
	TakeOver = "If the original cluster is gone for good, run \"underlay take-over\"."
)

// Backup says how old the last complete backup is, or why there is none. It returns "" if the
// overview does not know, and for a lone volunteer without a destination.
func Backup(o api.Overview) string {
	if o.Backup == nil || IsLoneVolunteer(o) && !o.Backup.Destination {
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
	case b.Trial:
		return "A trial makes no backups."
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

// Snapshot says whether a snapshot is complete, or why it is not.
func Snapshot(s api.Snapshot) string {
	if s.Complete {
		return "complete" + map[string]string{api.Unauthenticated: ", not authenticated",
			api.OtherSecret: ", needs another secret"}[s.Authentication]
	}
	var why []string
	add := func(applies bool, text string) {
		if applies {
			why = append(why, text)
		}
	}
	add(s.Error != "" && s.Archived == 0, "damaged or missing")
	add(s.Lacking > 0, "lacks "+Plural(s.Lacking, "root"))
	add(s.Damaged > 0, Plural(s.Damaged, "file")+" damaged or missing")
	add(s.Archived > 0, Plural(s.Archived, "file")+" archived")
	add(s.Authentication == api.Stripped, "not authenticated (stripped, or made in a rollback)")
	add(s.Authentication == api.Forged, "changed since it was authenticated")
	if len(why) == 0 {
		return "incomplete"
	}
	return "incomplete: " + strings.Join(why, ", ")
}

// Authentication says why a snapshot is not known to be authentic, or returns "".
func Authentication(result string) string {
	return map[string]string{
		api.Unauthenticated: "it is not authenticated, like all snapshots of release 0.4",
		api.OtherSecret:     "it was made with another cluster secret",
		api.Stripped: "its authentication is missing; somebody has stripped it, unless a peer of " +
			"release 0.4 made it during an upgrade or a rollback",
		api.Forged: "it fails its authentication, so it has been changed",
	}[result]
}

// SameDiskWarning says that backups are on a disk of a peer, or returns "" without a peer.
func SameDiskWarning(peer string) string {
	if peer == "" {
		return ""
	}
	return "on the same disk as the data or the system of " + peer + ", and would be lost with " +
		"that machine; is the destination mounted?"
}
