package backups

import (
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// withBackups returns the overview of three members with these reports. The last ones are down.
func withBackups(now time.Time, down int, reports ...*api.BackupVitals) api.Overview {
	o := api.Overview{At: now, Peers: make([]api.PeerOverview, 3)}
	for i := range down {
		o.Peers[2-i].Error = "no route"
	}
	for i, b := range reports {
		o.Peers[i].Backup = b
	}
	o.Alerts = summarizeHealth(&o)
	return o
}

func TestBackupAlerts(t *testing.T) {
	type report = api.BackupVitals
	now := time.Now()
	ago := func(hours time.Duration) time.Time { return now.Add(-hours * time.Hour) }
	for _, row := range []struct {
		name        string
		b           report
		line, alert string
	}{
		{"no content", report{}, "no complete backup yet", ""},
		{"recent", report{Complete: ago(2)}, "from 2h ago.", ""},
		{"old", report{Complete: ago(4)}, "from 4h ago.", "overdue"},
		{"first", report{Running: true, Advanced: now}, "is running", ""},
		{"first, stuck", report{Running: true, Advanced: ago(2)}, "is running", "overdue"},
		{"long", report{Complete: ago(9), Running: true, Advanced: now}, "9h ago", ""},
		{"long, just done", report{Complete: ago(9), Advanced: now}, "9h ago", ""},
		{"long, stuck", report{Complete: ago(9), Running: true, Advanced: ago(2)}, "9h ago", "overdue"},
		{"once incomplete", report{Complete: ago(2), Incomplete: true}, "is incomplete", ""},
		{"long incomplete", report{Complete: ago(4), Incomplete: true, Running: true, Advanced: now},
			"4h ago", "is incomplete"},
		{"never complete", report{Incomplete: true, Advanced: now}, "no complete", "is incomplete"},
		{"own disk", report{Complete: ago(1), OwnDisk: "peer1"}, "system of peer1", ""},
		{"rotated", report{Complete: ago(1), OldSecret: true}, "old secret", "old secret"},
		{"failing", report{Complete: ago(1), Failing: true}, "failing", "failing"},
		{"damaged", report{Complete: ago(1), Lost: 2}, "1h ago", "2 items cannot be restored"},
		{"filling", report{Filling: true}, "no complete", ""},
		{"unreadable", report{Filling: true, Unreadable: true}, "no complete", "cannot read"},
	} {
		// The first member reports nothing, and only the last one has a destination.
		writer := row.b
		writer.Destination, writer.Every = true, 3600
		o := withBackups(now, 0, nil, &row.b, &writer)
		if got := human.Backup(o); !strings.Contains(got, row.line) {
			t.Errorf("%s: got the line %q, want %q", row.name, got, row.line)
		}
		if row.alert == "" && len(o.Alerts) > 0 || row.alert != "" && (len(o.Alerts) != 1 ||
			!strings.Contains(o.Alerts[0].Text, row.alert) || o.Alerts[0].Repair == "") {
			t.Errorf("%s: got the alerts %+v, want %q", row.name, o.Alerts, row.alert)
		}
		o = withBackups(now, 0, &row.b)
		if got := human.Backup(o); !strings.Contains(got, "set backup.to") ||
			(len(o.Alerts) == 0) == row.b.Unreadable {
			t.Errorf("%s, without a destination: got %q and %+v", row.name, got, o.Alerts)
		}
	}
}

func TestUnknownBackupsAreNotMissing(t *testing.T) {
	now := time.Now()
	if o := withBackups(now, 0); o.Backup != nil || human.Backup(o) != "" {
		t.Errorf("without reports: got %+v, want nil", o.Backup)
	}
	none := &api.BackupVitals{}
	o := withBackups(now, 1, none, none)
	if got := human.Backup(o); !strings.Contains(got, "no peer that answers") {
		t.Errorf("with a silent member: got %q", got)
	}
	// The last report of a member that is down has the destination, but outdated results.
	o = withBackups(now, 2, &api.BackupVitals{Complete: now}, none,
		&api.BackupVitals{Destination: true, Failing: true})
	if want := (api.BackupVitals{Destination: true, Complete: now}); *o.Backup != want {
		t.Errorf("without a leader: got %+v, want %+v", o.Backup, want)
	}
}

func TestMissingCopiesMentionTheRestore(t *testing.T) {
	o := withBackups(time.Now(), 0, &api.BackupVitals{Filling: true})
	o.Alerts = append(o.Alerts, api.Alert{Kind: api.AlertCopies})
	explainFilling(&o)
	for _, text := range []string{o.Verdict.Text, o.Alerts[0].Text} {
		if !strings.Contains(text, "filling up after a restore") {
			t.Errorf("got %q, want it to mention the restore", text)
		}
	}
}

// A restore is refused once the cluster has pins.
func TestOnlyAnEmptyClusterSuggestsARestore(t *testing.T) {
	o := withBackups(time.Now(), 0, &api.BackupVitals{Destination: true, Every: 3600})
	for o.Pins = range 2 {
		if got := human.Backup(o); strings.Contains(got, "underlay restore") != (o.Pins == 0) {
			t.Errorf("with %d pins: got %q", o.Pins, got)
		}
	}
}
