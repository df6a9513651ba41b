package backups

import (
	"context"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/overview"
)

// section returns the backups' section of the cluster overview.
func (b *Backups) section() overview.Section {
	return overview.Section{Summarize: summarizeHealth, Explain: explainFilling,
		Report: func(ctx context.Context, v *api.Vitals) { v.Backup = b.Health(ctx) }}
}

// summarizeHealth merges the members' reports on backups into o.Backup, clears the individual
// reports, and returns the alerts about backups.
func summarizeHealth(o *api.Overview) []api.Alert {
	o.Backup = mergeHealth(o)
	for i := range o.Peers {
		o.Peers[i].Backup = nil
	}
	return alertsOf(o)
}

// mergeHealth merges the members' reports on backups. The results come from the member that has
// applied the most log entries. The merged report has Destination set if any member has a
// destination, even a member that is down.
func mergeHealth(o *api.Overview) *api.BackupVitals {
	var best api.PeerOverview
	for _, p := range o.Peers {
		if p.Answers() && p.Backup != nil &&
			(best.Backup == nil || p.Consensus.Applied > best.Consensus.Applied) {
			best = p
		}
	}
	if best.Backup == nil {
		return nil
	}
	merged := *best.Backup
	for _, p := range o.Peers {
		if b := p.Backup; b != nil && b.Destination {
			merged.Destination = true
			if merged.Every == 0 || b.Every > 0 && b.Every < merged.Every {
				merged.Every = b.Every
			}
		}
	}
	return &merged
}

// explainFilling makes the cluster overview name a restore as the cause of missing copies, while
// the holders are still fetching the restored content.
func explainFilling(o *api.Overview) {
	if o.Backup == nil || !o.Backup.Filling {
		return
	}
	o.Verdict.Text += " " + human.RestoreProgress(o.Backup)
	for i := range o.Alerts {
		if a := &o.Alerts[i]; a.Kind == api.AlertCopies {
			a.Text += " The holders are still filling up after a restore."
			a.Repair = "Wait, and keep the backup readable. \"underlay backup ls\" names the peers that " +
				"still need it. Start those that are down, and make room on the full ones."
		}
	}
}

// alertsOf lists the problems of backups and restores. A missing destination is no problem, because
// many clusters need no backup.
func alertsOf(o *api.Overview) (found []api.Alert) {
	b := o.Backup
	if b == nil {
		return nil
	}
	add := func(text, repair string) {
		found = append(found, api.Alert{Kind: api.AlertBackup, Text: text, Repair: repair})
	}
	if b.Unreadable {
		add("The backup of a restore is damaged or archived, or a member cannot read it.",
			"\"underlay backup ls PLACE\" has the reason. Make the backup readable again, or give up "+
				"its remaining content with \"underlay backup stop --force\".")
	}
	if b.Trial {
		add(human.Trial, human.TakeOver)
	}
	if b.Trial || !b.Destination {
		return found
	}
	last := "There is no complete backup."
	if !b.Complete.IsZero() {
		last = "The last complete backup is from " + human.Ago(b.Complete, o.At) + "."
	}
	switch {
	case b.Failing:
		add("Backups are failing. "+last, "Run \"underlay backup\", which tries again and names the "+
			"cause.")
	// An incomplete backup raises no alert while the next scheduled backup is not yet overdue.
	case b.Incomplete && (b.Every == 0 || overdue(*b, o.At)):
		add("The latest backup is incomplete. "+last, "\"underlay backup ls\" says why. Start the "+
			"peers that are down, and run \"underlay backup\", which names any missing content.")
	case overdue(*b, o.At):
		add("Backups are overdue. "+last, "Start the peers that have backup.to. \"underlay backup ls\" "+
			"shows the running job; if it is stuck, run \"underlay backup stop\" and \"underlay backup\".")
	}
	if b.OldSecret {
		add("The backups still need the old secret.", "Keep it until \"underlay backup\" has made a "+
			"complete backup with the new one.")
	}
	if b.Lost > 0 {
		add("The last check found damage in the backups: "+human.Plural(b.Lost, "item")+" cannot be "+
			"restored.", "Run \"underlay backup\", which saves the damaged content again. \"underlay "+
			"backup check\" names the damage, or ends this alert.")
	}
	return found
}

// overdue reports whether the schedule should have made a newer complete backup by now.
func overdue(b api.BackupVitals, now time.Time) bool {
	every := time.Duration(b.Every * float64(time.Second))
	switch {
	case every == 0, b.Advancing(now):
		return false
	// A new cluster without content schedules no backups, so it is overdue only once a backup has
	// started.
	case b.Complete.IsZero():
		return b.Running || b.Incomplete
	}
	return now.Sub(b.Complete) > max(3*every, every+time.Minute)
}

// Health returns this peer's report on the backups from its own copy of the state, so it needs no
// leader. It returns nil if the records are unreadable.
func (b *Backups) Health(ctx context.Context) *api.BackupVitals {
	s, err := b.Status(consensus.WithStale(ctx))
	if err != nil {
		return nil
	}
	v := &api.BackupVitals{Destination: s.To != "", Failing: s.Failure != "",
		OwnDisk: s.OwnDisk, OldSecret: s.OldSecret, Trial: *s.Trial}
	if v.Destination {
		v.Every = s.Every
	}
	if s.Complete != nil {
		v.Complete = s.Complete.Taken
	}
	v.Incomplete = s.Latest != nil && !s.Latest.Complete
	if s.Check != nil {
		v.Lost = s.Check.Lost
	}
	if j := s.Job; j != nil && j.Kind == api.JobBackup {
		v.Running = !j.Ended()
		if v.Running || j.State == api.JobDone {
			v.Advanced = b.progress.lastAdvance(j)
		}
	}
	for _, f := range s.Filling {
		v.Filling = v.Filling || !f.Settled()
		v.Unreadable = v.Unreadable || f.Error != "" || f.Lost > 0
	}
	return v
}

// progressTracker remembers when a job last made progress. The job's field Updated does not show
// that, because a stuck job also saves its record every second.
type progressTracker struct {
	mu   sync.Mutex
	seen jobProgress
	at   time.Time
}

// jobProgress is the part of a job that changes with its progress.
type jobProgress struct {
	id, state, step string
	read, written   uint64
}

func (t *progressTracker) lastAdvance(j *api.BackupJob) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := (jobProgress{j.ID, j.State, j.Step, j.Read, j.Written}); now != t.seen {
		t.seen, t.at = now, j.Updated
	}
	return t.at
}
