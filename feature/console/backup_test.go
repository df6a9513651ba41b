package console_test

import (
	"context"
	"errors"
	"html"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/fault"
)

// backups implements console.Backups.
type backups struct {
	status             api.Backups
	unreadable, refuse error
	started            int
}

func (b *backups) Status(context.Context) (api.Backups, error) { return b.status, b.unreadable }

func (b *backups) StartBackup(context.Context) error {
	if b.refuse == nil {
		b.started++
	}
	return b.refuse
}

// The card shows the state of the backups, and offers its button unless that can only fail.
func TestBackupCard(t *testing.T) {
	const to, offered, disabled, absent = "/mnt/b", `class="main">Back up now`, " disabled>Back", ""
	set := &api.BackupVitals{Destination: true}
	latest := api.Snapshot{ID: "s1", Taken: noon().Add(-time.Hour), Roots: 2, Bytes: 9, Lacking: 1}
	for name, test := range map[string]struct {
		health       *api.BackupVitals
		backups      backups
		says, button string
	}{
		"no destination":  {&api.BackupVitals{}, backups{}, "A backup needs a destination", absent},
		"on another peer": {set, backups{}, "Destination set on another peer", offered},
		"unknown": {nil, backups{unreadable: errors.New("it is sealed")},
			"Cannot read the state of the backups: it is sealed", offered},
		"a snapshot": {set, backups{status: api.Backups{To: to, Latest: &latest}},
			to + " Latest snapshot 1h ago: " + human.Snapshot(latest) + " 2 roots, 9 B", offered},
		"running": {set, backups{status: api.Backups{To: to, Job: &api.BackupJob{Kind: "check",
			State: api.JobRunning, Step: "reading packs", Read: 7}}},
			"check running reading packs 7 B read", disabled},
		"another cluster's destination": {set, backups{status: api.Backups{To: to,
			Failure: "it is foreign; take it over"}}, "has failed: it is foreign; take it over", offered},
		"a warning": {set, backups{status: api.Backups{To: to, Job: &api.BackupJob{
			State: api.JobDone, Warning: "same disk"}}}, "Warning: same disk", offered},
	} {
		f := withLeader(&clusterAPI{t: t})
		f.overview.Backup, f.backups = test.health, test.backups
		c := newConsole(t, f)
		for _, path := range []string{"/ui/admin", "/ui/admin/backup"} {
			page := get(c, path).Body.String()
			for _, want := range []string{test.says, human.Backup(f.overview), "holds no content"} {
				if !strings.Contains(html.UnescapeString(text(page)), want) {
					t.Errorf("%s: %s lacks %q: %s", name, path, want, text(page))
				}
			}
			if !strings.Contains(page, test.button) ||
				strings.Contains(page, "Back up now") != (test.button != absent) {
				t.Errorf("%s: %s has the wrong button, want %q", name, path, test.button)
			}
		}
	}
}

// The button starts one backup, but not for another site. The page shows a refusal once.
func TestBackupButton(t *testing.T) {
	f := withLeader(&clusterAPI{t: t})
	c := newConsole(t, f)
	foreign, w := newRequest(http.MethodPost, "/ui/admin/backup", nil), httptest.NewRecorder()
	foreign.Header.Set("Origin", "https://other.example")
	if c.ServeHTTP(w, foreign); w.Code != http.StatusForbidden || f.backups.started != 0 {
		t.Errorf("from another site: %d, %d started", w.Code, f.backups.started)
	}
	w = postForm(c, "/ui/admin/backup", nil)
	if w.Header().Get("Location") != "/ui/admin#backup" || f.backups.started != 1 {
		t.Errorf("%d to %q, %d started", w.Code, w.Header().Get("Location"), f.backups.started)
	}
	f.backups.refuse = fault.Errorf(http.StatusConflict, "no destination; set one")
	w = postForm(c, "/ui/admin/backup", nil)
	if page := text(w.Body.String()); w.Code != http.StatusConflict ||
		strings.Count(page, "Error: no destination; set one") != 1 {
		t.Errorf("%d %s", w.Code, page)
	}
}

func TestWarningsAboutBackupsAppearOnce(t *testing.T) {
	f := withLeader(&clusterAPI{t: t})
	f.overview.Backup = &api.BackupVitals{Destination: true, Failing: true, OwnDisk: "peer1"}
	f.overview.Alerts = []api.Alert{{Kind: api.AlertBackup, Text: "Backups are failing."}}
	f.backups.status = api.Backups{To: "/b", OwnDisk: "peer1", Job: &api.BackupJob{
		Kind: api.JobBackup, State: api.JobFailed, Error: "a locked file",
		Warning: "an archive\n/b is " + human.SameDiskWarning("peer1")}}
	c := newConsole(t, f)
	for path, own := range map[string][]string{"/ui/": nil, "/ui/admin": {"an archive", "a locked"}} {
		page := text(get(c, path).Body.String())
		for _, warning := range append(own, "on the same disk", "Backups are failing") {
			if n := strings.Count(page, warning); n != 1 {
				t.Errorf("%s says %q %d times", path, warning, n)
			}
		}
	}
}

func TestAVolunteerIsNotAskedForBackups(t *testing.T) {
	f := withLeader(&clusterAPI{t: t})
	f.overview.Backup, f.overview.Peers = &api.BackupVitals{}, make([]api.PeerOverview, 1)
	f.overview.Peers[0].Volunteer = true
	page := get(newConsole(t, f), "/ui/admin/backup").Body.String()
	if strings.Contains(page, "destination") || !strings.Contains(page, "Download the state") {
		t.Error(text(page))
	}
}
