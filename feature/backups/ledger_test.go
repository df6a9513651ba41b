package backups

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/folder"
)

// chain returns snapshots for words such as "1a". The digit is the ID, and the letter the cluster.
// A further letter means unreadable (u), forged (f), stripped (s) or incomplete (i).
func chain(words string) (all []repository.Snapshot) {
	for _, word := range strings.Fields(words) {
		s := repository.Snapshot{Cluster: word[1:2],
			Summary: repository.Summary{ID: word[:1], Taken: time.Unix(1, 0), Complete: true}}
		switch word[2:] {
		case "u":
			s.Cluster, s.Error = "", "damaged"
		case "f":
			s.Authentication = api.Forged
		case "s":
			s.Authentication = api.Stripped
		case "i":
			s.Lacking = 1
		}
		s.Summary = s.Evaluated()
		all = append(all, s)
	}
	return all
}

// made returns the ledger of the cluster "a" after it has made a snapshot.
func made(place, id string) ledger {
	l := ledger{Cluster: "a", Place: place,
		Latest: &repository.Summary{ID: id, Taken: time.Unix(1, 0), Complete: true}}
	l.Complete = l.Latest
	l.announce(place, id)
	return l
}

func TestAWriterContinuesOnlyItsOwnChain(t *testing.T) {
	crashed, elsewhere, of04 := made("/to", "2"), made("/to", "2"), made("/to", "2")
	crashed.announce("/to", "3")
	elsewhere.announce("/other", "5")
	elsewhere.Latest, of04.LatestRanks = &repository.Summary{ID: "5"}, nil
	interrupted := of04
	interrupted.Job = &job{jobRequest: jobRequest{Kind: api.JobBackup}, Updated: time.Now()}
	for name, row := range map[string]struct {
		l         ledger
		snapshots string
		own       bool
	}{
		"a new cluster, an empty place":   {ledger{}, "", true},
		"a new cluster":                   {ledger{}, "1a", false},
		"a new cluster, only damage":      {ledger{}, "1au", false},
		"a restored cluster":              {ledger{Continues: "2"}, "1a 2a", true},
		"a trial beside a live cluster":   {ledger{Continues: "2"}, "2a 3a", false},
		"the usual case":                  {made("/to", "2"), "1a 2a", true},
		"another name of the place":       {made("/mnt", "2"), "1a 2a", true},
		"its latest is deleted":           {made("/to", "2"), "1a", true},
		"a crash before the commit":       {crashed, "2a 3a", true},
		"a crash before the write":        {crashed, "2a", true},
		"a copy of the disks":             {made("/to", "2"), "2a 3a", false},
		"a copy, all it knows expired":    {made("/to", "2"), "3a 4a", false},
		"another cluster has taken over":  {made("/to", "2"), "2a 3b", false},
		"a forgery at the end":            {made("/to", "2"), "2a 3bf 4au", true},
		"a cluster of 0.4 has taken over": {made("/to", "2"), "2a 3bs", false},
		"a crash of a member of 0.4":      {interrupted, "2a 3a", true},
		"back at an earlier place":        {elsewhere, "1a 2a", true},
		"a copy has written there since":  {elsewhere, "2a 3a", false},
		"after a member of 0.4":           {of04, "1a 2a", true},
		"a copy of a cluster of 0.4":      {of04, "2a 3a", false},
	} {
		if err := row.l.checkOwn("/to/", chain(row.snapshots)); (err == nil) != row.own {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestTheLedgerFollowsTheListings(t *testing.T) {
	for _, row := range []struct{ place, snapshots, latest, complete string }{
		{"/to", "1a 2a", "2", "2"},
		{"/to", "1a 2ai", "2", "1"},
		{"/to", "1b 2af", "2", ""},
		{"/to", "1a", "2", "1"},
		{"/to", "", "2", ""},
		{"/to", "2a 3a", "2", "2"}, // a copy's
		{"/to", "3a", "2", ""},
		{"/other", "", "2", "2"},
		{"/other", "1a 2au", "2", "1"},
	} {
		l := made("/to", "2")
		l.applyListing(row.place, chain(row.snapshots))
		complete := ""
		if l.Complete != nil {
			complete = l.Complete.ID
		}
		if l.Latest.ID != row.latest || complete != row.complete ||
			l.Latest.Complete != (row.latest == row.complete) {
			t.Errorf("%+v: the latest is %+v, and the complete one %q", row, l.Latest, complete)
		}
	}
}

func TestASnapshotWithAMissingPinIsIncompleteWhoeverMadeIt(t *testing.T) {
	if s := apiSnapshot(&repository.Summary{Complete: true, Lacking: 1}); s.Complete {
		t.Errorf("got %+v", s)
	}
}

func TestWhichRequestsResumeARestore(t *testing.T) {
	at := func(key string) location { return location{From: "s3://to", S3: folder.Access{Key: key}} }
	for name, row := range map[string]struct {
		edit    func(b *backupState, again *job)
		resumes bool
	}{
		"a new key":                      {func(*backupState, *job) {}, true},
		"its snapshot":                   {func(_ *backupState, j *job) { j.IDPrefix = "2026" }, true},
		"another snapshot":               {func(_ *backupState, j *job) { j.IDPrefix = "2025" }, false},
		"the latest, after an older one": {func(r *backupState, _ *job) { r.Job.Older = true }, false},
		"another place":                  {func(_ *backupState, j *job) { j.Where.From = "s3://b" }, false},
		"one bucket":                     {func(_ *backupState, j *job) { j.Only.Bucket = "photos" }, false},
		"with force":                     {func(_ *backupState, j *job) { j.Force = true }, false},
		"a check":                        {func(_ *backupState, j *job) { j.Kind = api.JobCheck }, false},
		"half a state":                   {func(r *backupState, _ *job) { r.Job.Restored = nil }, false},
		"nothing wrong":                  {func(_ *backupState, j *job) { j.Where = at("old") }, false},
		"the same key after an error": {func(r *backupState, j *job) {
			j.Where, r.sources[0].Error = at("old"), "archived"
		}, true},
		"after later jobs": {func(r *backupState, _ *job) {
			for range 3 {
				r.push(&job{State: api.JobDone})
			}
		}, true},
	} {
		asked := jobRequest{Kind: api.JobRestore, Where: at("new")}
		r := backupState{sources: []restoreSource{{ID: "first", Where: at("old"), Snapshot: "20261230"}}}
		r.Job = &job{ID: "first", jobRequest: asked, State: api.JobDone, Began: true,
			Restored: &restoreResult{}}
		again := &job{jobRequest: asked}
		if row.edit(&r, again); (r.resumedBy(again) != nil) != row.resumes {
			t.Errorf("%s: resumes should be %t", name, row.resumes)
		}
	}
}

func TestFailedBackupsAreRepeatedLessAndLessOften(t *testing.T) {
	b, began := backupState{}, time.Now()
	var pauses []time.Duration
	for now := began; now.Sub(began) < time.Hour; now = b.NotBefore {
		b.Job = &job{jobRequest: jobRequest{Kind: api.JobBackup}}
		b.end(errors.New("full"), now)
		pauses = append(pauses, b.NotBefore.Sub(now))
	}
	if pauses[0] != minRetryPause || pauses[len(pauses)-1] != maxRetryPause ||
		!b.FailingSince.Equal(began) {
		t.Errorf("the pauses are %v, since %s", pauses, b.FailingSince)
	}
	if b.end(nil, began); b.Failure != "" || !b.NotBefore.IsZero() {
		t.Errorf("a success leaves %+v", b.ledger)
	}
}

func TestRequestsThatWouldBeIgnoredAreRefused(t *testing.T) {
	place := func(from string) api.BackupPlace { return api.BackupPlace{From: from} }
	inHost := func(endpoint string) api.BackupPlace {
		return api.BackupPlace{From: "s3://bucket", S3: api.S3Access{Endpoint: endpoint,
			BucketInHost: true}}
	}
	for r, valid := range map[api.BackupRequest]bool{
		{Kind: api.JobCheck, BackupPlace: inHost("https://s3.example.org")}: true,
		{Kind: api.JobCheck, BackupPlace: inHost("http://10.0.0.1")}:        false,
		{Kind: api.JobRestore, Unverified: true, BackupPlace: place("/to")}: true,
		{Kind: api.JobBackup, TakeOver: true}:                               true,
		{Kind: "copy"}:                                                      false,
		{Kind: api.JobCheck, Unverified: true}:                              false,
		{Kind: api.JobBackup, BackupPlace: place("/to")}:                    false,
		{Kind: api.JobRestore, TakeOver: true}:                              true,
		{Kind: api.JobRestore, TakeOver: true, PinsOnly: true}:              false,
		{Kind: api.JobCheck, BackupPlace: place("relative")}:                false,
		{Kind: api.JobCheck, BackupPlace: place("s3://key:secret@to/")}:     false,
	} {
		if err := checkRequest(r); (err == nil) != valid {
			t.Errorf("%+v: got %v", r, err)
		}
	}
}
