package repository

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

func flip(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[len(data)/2] ^= 1
	return os.WriteFile(path, data, 0o600)
}

func TestDamageIsNamedAndHealed(t *testing.T) {
	cut := func(path string) error { return os.Truncate(path, 1500) }
	badSector := func(path string) error { return os.WriteFile(path+badSuffix, nil, 0o600) }
	intact := func(string) error { return nil }
	for name, c := range map[string]struct {
		pack, list func(string) error
		lost       bool
	}{
		"a changed bit":               {flip, intact, true},
		"a truncated pack":            {cut, intact, true},
		"a missing pack":              {os.Remove, intact, true},
		"a missing pack and list":     {os.Remove, os.Remove, true},
		"a damaged pack without list": {flip, os.Remove, true},
		"a damaged pack and list":     {flip, flip, true},
		"an unreadable list":          {intact, badSector, false},
		"an unreadable pack":          {badSector, intact, true},
		"a damaged list":              {intact, flip, false},
		"a missing list":              {intact, os.Remove, false},
	} {
		for _, member := range []string{"the writer", "a new member"} {
			t.Run(name+" on "+member, func(t *testing.T) {
				w := newWorld(t)
				damaged, _ := w.pinFile("harmed", 3)
				w.save()
				w.roots = append(w.roots, Root{Cid: w.parent(damaged).Cid(), Name: "above it"})
				w.pinFile("other", 3)
				s := w.save()
				pack := w.files(packsDir)[0]
				testkit.Must(t, errors.Join(c.pack(pack), c.list(w.files(listsDir)[0])))
				if member != "the writer" {
					w.dir = t.TempDir()
				}
				w.expectDamage(s, strings.TrimSuffix(filepath.Base(pack), ".car"), c.lost)
			})
		}
	}
}

func (w *world) expectDamage(s Snapshot, pack string, lost bool) {
	t := w.t
	var want []string
	if lost {
		want = []string{"above it", "harmed"}
	}
	result, _ := w.check(Check{RecordDamage: true})
	named := slices.ContainsFunc(w.problems,
		func(p Problem) bool { return strings.Contains(p.File, pack) })
	if !named || result.Lost != len(want) || !slices.Equal(w.affected(), want) {
		t.Errorf("the check has found %+v: %v", result, w.problems)
	}
	if all := w.assessed(); all[1].Complete == lost || result.LatestIncomplete != lost {
		t.Errorf("after the check %+v, the snapshot is %+v", result, all[1])
	}
	if got := w.lostIn(s, w.roots); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("a restore loses %q, want %q", got, want)
	}
	if next := w.save(); !next.Complete || w.lostIn(next, w.roots) != nil {
		t.Errorf("the next backup is %+v, with %v", next, w.problems)
	}
	if result, _ := w.check(Check{Share: 1}); result.Lost > 0 {
		t.Errorf("after the next backup the check finds %+v: %v", result, w.problems)
	}
}

func TestARestoreNamesTheDamageThatItMeets(t *testing.T) {
	w := newWorld(t)
	root, _ := w.pinFile("harmed", 3)
	s := w.save()
	testkit.Must(t, flip(w.files(packsDir)[0]))
	w.read(s, func(r *Reader) {
		if w.restores(r, root.Cid(), false, cid.NewSet()) || len(r.DamageFound) == 0 {
			t.Fatal("the reader has not noticed the damage")
		}
		_, err := r.ServeRoots(t.Context(), func(Root) (bool, error) { return true, nil }, w.Report)
		testkit.Must(t, err)
		if whole, _ := r.HasAllBlocks(root.Cid()); whole || len(w.problems) != 2 ||
			w.affected()[0] != "harmed" {
			t.Errorf("whole: %t; problems: %v", whole, w.problems)
		}
	})
}

func TestADamagedSnapshotIsNamed(t *testing.T) {
	for _, part := range []string{"", statePart, rootsPart, packsPart} {
		w := newWorld(t)
		w.pinFile("file", 3)
		s := w.save()
		file := snapshotFile(s.ID)
		if part != "" {
			file = partFile(s.ID, part)
		}
		testkit.Must(t, os.Truncate(filepath.Join(w.place, file), 20))
		next := w.save()
		if result, _ := w.check(Check{}); result.Lost != 1 || w.problems[0].File != file {
			t.Errorf("%s: the check has found %+v: %v", file, result, w.problems)
		}
		if lost := w.lostIn(next, w.roots); lost != nil {
			t.Errorf("%s: the next snapshot has lost %q", file, lost)
		}
	}
}

func TestAVanishedSnapshotIsNamed(t *testing.T) {
	w := newWorld(t)
	w.save()
	id := w.save().ID
	testkit.Must(t, os.Remove(filepath.Join(w.place, snapshotFile(id))))
	if result, _ := w.check(Check{Expected: id}); result.Lost != 1 || w.problems[0].Snapshot != id {
		t.Errorf("the check has found %+v: %v", result, w.problems)
	}
}

func TestPartialChecksReadEveryPackInTurn(t *testing.T) {
	w := newWorld(t)
	w.pinFile("file", 30)
	w.save()
	packs := w.files(packsDir)
	testkit.Must(t, flip(packs[0]))
	how, read := Check{Share: 0.25}, 0
	for round := 1; round <= 4; round++ {
		var result CheckResult
		result, how.From = w.check(how)
		read += result.Packs
		if found := result.Lost > 0; result.Packs > 3 || found != (round == 4) {
			t.Fatalf("round %d of %d packs: %+v", round, len(packs), result)
		}
	}
	if read != len(packs) {
		t.Errorf("the rounds have read %d packs, want %d", read, len(packs))
	}
}

// Hourly checks read each pack about once a month, also while every backup writes a new one.
func TestPartialChecksKeepTheirPeriod(t *testing.T) {
	const hours, months = 720, 3
	for _, packs := range []int{2, 64, 1000} {
		for _, changing := range []bool{false, true} {
			names := make([]string, packs)
			for i := range names {
				names[i] = fmt.Sprintf("%05d", i)
			}
			how, reads := Check{Share: 1.0 / hours}, make(map[string]int)
			for hour := range months * hours {
				if changing {
					names[packs-1] = fmt.Sprintf("%05d", packs+hour)
				}
				var chosen []string
				chosen, how.From = how.choose(names)
				for _, name := range chosen {
					reads[name]++
				}
			}
			for _, name := range names[:packs-1] {
				if reads[name] != months {
					t.Errorf("%d packs, changing: %t: pack %s was read %d times in %d months", packs, changing,
						name, reads[name], months)
					break
				}
			}
		}
	}
}

func TestARestoreOutlastsAnUnmountedDisk(t *testing.T) {
	w := newWorld(t)
	root, _ := w.pinFile("file", 3)
	w.read(w.save(), func(r *Reader) {
		testkit.Must(t, os.Rename(w.place, w.place+".away"))
		if data, err := r.Get(t.Context(), root.Cid()); err == nil {
			t.Errorf("without the disk, the reader returns %q and no error", data)
		}
		testkit.Must(t, os.Rename(w.place+".away", w.place))
		if !w.restores(r, root.Cid(), false, cid.NewSet()) {
			t.Error("the file stays lost")
		}
	})
}
