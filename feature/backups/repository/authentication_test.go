package repository

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

// edit changes the fields in the file of a snapshot.
func (w *world) edit(s Snapshot, change func(fields map[string]any)) {
	file := filepath.Join(w.place, snapshotFile(s.ID))
	var fields map[string]any
	data, err := os.ReadFile(file)
	testkit.Must(w.t, errors.Join(err, json.Unmarshal(data, &fields)))
	change(fields)
	data, err = json.Marshal(fields)
	testkit.Must(w.t, errors.Join(err, os.WriteFile(file, data, 0o600)))
}

// strip leaves the fields of release 0.4.
func strip(fields map[string]any) {
	for _, name := range []string{"code", "secret_mark", "sizes"} {
		delete(fields, name)
	}
}

func TestAuthentication(t *testing.T) {
	otherMark := func(f map[string]any) { f["secret_mark"] = "other" }
	for name, c := range map[string]struct {
		change        func(fields map[string]any)
		alone, proven bool
		want          string
	}{
		"changed":                 {func(f map[string]any) { f["roots"] = 7 }, true, false, api.Forged},
		"without its code":        {func(f map[string]any) { delete(f, "code") }, true, false, api.Stripped},
		"stripped after another":  {strip, false, false, api.Stripped},
		"stripped in its cluster": {strip, true, true, api.Stripped},
		"of release 0.4":          {strip, true, false, api.Unauthenticated},
		"of another secret":       {otherMark, false, false, api.OtherSecret},
		"the same in its cluster": {otherMark, true, true, api.Forged},
		"stripped, and sorted first": {func(f map[string]any) {
			strip(f)
			f["sorts_as"] = "20000101T000000.000Z-00000000"
		}, false, false, api.Stripped},
		"disowned": {func(f map[string]any) {
			otherMark(f)
			f["cluster"] = "other"
		}, true, true, api.Forged},
		"stripped and disowned": {func(f map[string]any) {
			strip(f)
			f["cluster"] = "other"
		}, false, true, api.Stripped},
		"vouching for itself": {func(f map[string]any) {
			strip(f)
			f["authentication"] = api.Authentic
		}, false, false, api.Stripped},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if !c.alone {
				w.save()
			}
			s := w.save()
			if c.proven {
				w.authenticated = AuthenticatedRange{Cluster: s.Cluster, From: s.Rank(), To: s.Rank(), ID: s.ID}
			}
			w.edit(s, c.change)
			result, _ := w.check(Check{})
			all, suspect := w.assessed(), c.want == api.Forged || c.want == api.Stripped
			got := all[slices.IndexFunc(all, func(x Snapshot) bool { return x.ID == s.ID })]
			if got.Authentication != c.want || got.Complete == suspect {
				t.Errorf("the snapshot is %+v, want %s", got.Summary, c.want)
			}
			likeRollback := name == "stripped after another" || name == "vouching for itself"
			if result.Lost+result.Unauthenticated != 1 || (result.Lost == 1) != (suspect && !likeRollback) ||
				likeRollback && !result.LatestIncomplete {
				t.Errorf("the check has found %+v", result)
			}
		})
	}
}

// Nothing tells the snapshot of a rollback from a stripped one, so it stays suspect.
func TestTheSnapshotOfARollbackIsNoDamage(t *testing.T) {
	w := newWorld(t)
	w.save()
	old := w.save()
	w.edit(old, strip)
	expect := func(when string, how Check, lost int, latestIncomplete bool) {
		t.Helper()
		if got, _ := w.check(how); got.Lost != lost || got.Damaged != lost ||
			got.LatestIncomplete != latestIncomplete || !w.assessed()[1].Suspect() {
			t.Errorf("%s, the check has found %+v", when, got)
		}
	}
	w.authenticated = AuthenticatedRange{Cluster: old.Cluster, ID: old.ID}
	expect("after a listing", Check{}, 0, true)
	expect("on schedule", Check{Share: 1}, 0, true)
	s := w.save()
	w.authenticated = AuthenticatedRange{Cluster: s.Cluster, From: s.Rank(), To: s.Rank(), ID: s.ID}
	expect("after a new backup", Check{}, 0, false)
	testkit.Must(t, os.Remove(filepath.Join(w.place, partFile(old.ID, statePart))))
	expect("without its state", Check{}, 1, false)
}

// A copy of the cluster must not take the original's later snapshots for forgeries, and pass them.
func TestALaterSecretIsNoForgery(t *testing.T) {
	w := newWorld(t)
	known := w.save()
	w.secrets = secrets{"second", "first"}
	w.save()
	w.secrets = secrets{"first"}
	w.authenticated = AuthenticatedRange{Cluster: known.Cluster, From: known.Rank(), To: known.Rank(),
		ID: known.ID}
	if got := w.assessed()[1].Authentication; got != api.OtherSecret {
		t.Errorf("the copy sees %s", got)
	}
}

// The state needs the secret that sealed it, so a snapshot must not name a later one.
func TestARotationDuringABackupStartsItAgain(t *testing.T) {
	w := newWorld(t)
	w.save()
	states := 0
	w.captured = func() {
		if states++; states == 1 {
			w.secrets = secrets{"second", "first"}
		}
	}
	if s := w.save(); s.SecretMark != "second" || states != 2 {
		t.Errorf("saved %+v after %d states", s.Summary, states)
	}
	for _, s := range w.assessed() {
		if s.Authentication != api.Authentic {
			t.Errorf("the cluster that has had both secrets sees %+v", s.Summary)
		}
	}
}

func TestExposedBuckets(t *testing.T) {
	turned := time.Now()
	later := make(PrivatizedBuckets)
	later.Add("papers", Privatization{turned, true})
	with := func(c Privatization) Snapshot {
		s := Snapshot{MAC: "code", Privatized: make(PrivatizedBuckets)}
		s.Privatized.Add("papers", c)
		return s
	}
	for i, c := range []struct {
		s    Snapshot
		want bool
	}{
		{Snapshot{MAC: "code", Summary: Summary{Taken: turned.Add(time.Hour)}}, true},
		{with(Privatization{turned, false}), true},
		{with(Privatization{turned, true}), false},
		{Snapshot{Summary: Summary{Taken: turned.Add(-time.Hour)}}, true},
		{Snapshot{Summary: Summary{Taken: turned.Add(time.Hour)}}, false},
	} {
		if got := c.s.ExposedBuckets(nil, later); got.Has("papers") != c.want || got.Has("other") {
			t.Errorf("row %d exposes %v", i, got)
		}
	}
}

// No other file than the one that was written is authentic.
func FuzzSnapshot(f *testing.F) {
	v := New(Options{Secrets: &secrets{"first"}})
	id := "20300101T000000.000Z-00000000"
	genuine, err := v.encode(Snapshot{Format: format, Summary: Summary{ID: id, SecretMark: "first"},
		Parts: map[string]string{statePart: "sum"}})
	testkit.Must(f, err)
	fuzztest.Add(f, genuine)
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := v.decodeSnapshot(id, data)
		if authentic := err == nil && s.Authentication == api.Authentic; authentic !=
			slices.Equal(data, genuine) {
			t.Errorf("got %+v, %v", s, err)
		}
	})
}
