package buckets

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// model has the versions of each key, latest first.
type model map[string][]Object

func line(o Object) string { return fmt.Sprint(o.Key, " ", o.Version(), " ", o.Cid) }

func (m model) drop(key, version string) {
	m[key] = slices.DeleteFunc(m[key], func(o Object) bool { return o.Version() == version })
}

func (m model) push(o Object) {
	m.drop(o.Key, o.Version())
	m[o.Key] = slices.Insert(m[o.Key], 0, o)
}

func (m model) list(q Query) (objects, folders []string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		for i, o := range m[key] {
			rest, selected := strings.CutPrefix(key, q.Prefix)
			switch name, _, deeper := strings.Cut(rest, "/"); {
			case !selected, !q.Versions && (i > 0 || o.IsMarker()):
			case deeper && q.Delimiter != "":
				folders = append(folders, q.Prefix+name+"/")
			default:
				objects = append(objects, line(o))
			}
		}
	}
	return objects, slices.Compact(folders)
}

func listAll(t *testing.T, b *Bucket, q Query) (objects, folders []string) {
	for {
		p, err := b.List(authz.AsOperator(t.Context()), q)
		testkit.Must(t, err)
		for _, o := range p.Objects {
			objects = append(objects, line(o))
		}
		if folders = append(folders, p.Folders...); !p.More {
			return objects, folders
		}
		if q.After = p.Last; q.Versions {
			q.AfterVersion = p.LastVersion
		}
	}
}

// TestAgainstModel makes random changes to keys around the lengths at which they are cut.
func TestAgainstModel(t *testing.T) {
	t.Parallel()
	s, random, m := OpenStore(t), rand.New(rand.NewPCG(1, 2)), model{}
	b := s.Make(t, "model", Settings{})
	var keys []string
	for _, n := range []int{1, stemBytes - 1, 2*stemBytes - 1, maxKey - 4} {
		for _, end := range []string{"", "/", "/a", "k", "é", "ê/b", "\x00"} {
			keys = append(keys, strings.Repeat("k", n)+end)
		}
	}
	for step := range 400 {
		if step%80 == 79 {
			state := []string{Enabled, Suspended}[step/80%2]
			testkit.Must(t, b.Change(authz.AsOperator(t.Context()),
				func(s *Settings) error { s.Versioning = state; return nil }))
		}
		key, choice := keys[random.IntN(len(keys))], random.IntN(4)
		switch d := (&Deletion{Key: key}); {
		case choice < 2:
			m.push(put(t, b, Object{Key: key}, fmt.Sprint(random.IntN(20))))
		case choice == 2 && len(m[key]) > 0:
			d.Version = m[key][random.IntN(len(m[key]))].Version()
			testkit.Must(t, b.Delete(authz.AsOperator(t.Context()), d))
			m.drop(key, d.Version)
		default:
			if testkit.Must(t, b.Delete(authz.AsOperator(t.Context()), d)); b.Versioning == "" {
				m.drop(key, Null)
			} else {
				m.push(d.Result)
			}
		}
		q := Query{Prefix: []string{"", key}[step%2], Delimiter: []string{"", "/"}[step/2%2],
			Versions: step/4%2 == 0, Limit: 1 + random.IntN(5)}
		if got, want := fmt.Sprint(listAll(t, b, q)), fmt.Sprint(m.list(q)); got != want {
			t.Fatalf("step %d, %+v: got\n%s\nwant\n%s", step, q, got, want)
		}
	}
	for key, versions := range m {
		var all []*Deletion
		for _, o := range versions {
			if got, err := b.Get(authz.AsOperator(t.Context()), key, o.Version()); line(got) != line(o) {
				t.Errorf("got %s, %v, want %s", line(got), err, line(o))
			}
			all = append(all, &Deletion{Key: key, Version: o.Version()})
		}
		testkit.Must(t, b.Delete(authz.AsOperator(t.Context()), all...))
	}
	isEmpty(t, s)
}

func TestExpiry(t *testing.T) {
	t.Parallel()
	s, tags := OpenStore(t), map[string]string{"kind": "draft"}
	noon := time.Now().UTC().Truncate(24 * time.Hour).Add(36 * time.Hour)
	s.o.Now = func() time.Time { return noon }
	b := s.Make(t, "expiry", Settings{Versioning: Enabled, Rules: []Rule{
		{Prefix: "log", Days: 1, EarlierDays: 2, Markers: true, UploadDays: 3},
		{Tags: tags, LargerThan: new(int64(1)), EarlierDays: 1, EarlierKept: 1},
	}})
	put(t, b, Object{Key: "log"}, "l")
	put(t, b, Object{Key: "log-held", Lock: Lock{Legal: "ON"}}, "h")
	put(t, b, Object{Key: "log-kept", Lock: Lock{Until: noon.AddDate(0, 0, 9)}}, "k")
	put(t, b, Object{Key: "text"}, "untagged")
	for _, text := range []string{"1", "22", "333", "4444"} {
		put(t, b, Object{Key: "text", Tags: tags}, text)
	}
	_, err := b.Begin(authz.AsOperator(t.Context()), Object{Key: "log"}, "")
	testkit.Must(t, err)
	for _, step := range []struct {
		day  int
		want string // the sizes of all versions, and the number of uploads
	}{
		{1, "[1 1 1 4 3 2 1 8] 1"}, {2, "[0 1 0 1 0 1 4 3 1 8] 1"}, {3, "[0 1 0 1 0 1 4 3 1 8] 1"},
		{4, "[0 1 0 1 0 1 4 3 1 8] 0"}, {5, "[0 0 1 0 1 4 3 1 8] 0"}, {6, "[0 1 0 1 4 3 1 8] 0"},
		{10, "[0 1 0 4 3 1 8] 0"},
	} {
		s.o.Now = func() time.Time { return noon.AddDate(0, 0, step.day).Add(time.Hour) }
		testkit.Must(t, b.expire(authz.AsOperator(t.Context())))
		page, unlisted := b.List(authz.AsOperator(t.Context()), Query{Versions: true, Limit: 100})
		uploads, err := b.Uploads(authz.AsOperator(t.Context()))
		testkit.Must(t, errors.Join(unlisted, err))
		var sizes []int64
		for _, o := range page.Objects {
			sizes = append(sizes, o.Size)
		}
		if got := fmt.Sprint(sizes, len(uploads)); got != step.want {
			t.Errorf("day %d: got %s, want %s", step.day, got, step.want)
		}
		b.checkCount(t, fmt.Sprint("day ", step.day))
	}
}
