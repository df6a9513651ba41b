package policy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/test/testkit"
)

func TestTagsOfAChange(t *testing.T) {
	a, b := "/ipfs/"+rawCID("a").String(), "/ipns/example.org/page"
	hash := "//" + strings.Repeat("1f", 32)
	var many strings.Builder
	for i := range cachetag.MaxPerChange {
		fmt.Fprintf(&many, "/ipns/%d.example\n", i)
	}
	for _, c := range []struct{ before, after, rule string }{
		{a + "\n" + hash, hash + "\n# a comment\n" + a, ""},
		{a, a + "\n" + b, b},
		{a + "\n" + b, b, a},
		{a, "+" + a, a},
		{a, a + "\n" + hash, hash},
		{a, a + "\n" + hash + " gateway_status=451", hash},
		{a, a + "\n/any/path", "all"},
		{a, many.String(), "all"},
	} {
		var got, want []string
		p := Open(Options{Changed: func(tags []string) { got = tags }})
		before, _ := readList("list", []byte(c.before))
		after, _ := readList("list", []byte(c.after))
		p.report([]*list{before}, []*list{after})
		if c.rule != "" {
			want = slices.Sorted(slices.Values(cachetag.OfRule(c.rule)))
		}
		if !slices.Equal(got, want) {
			t.Errorf("from %q to %.99q: %v, want %v", c.before, c.after, got, want)
		}
	}
}

// The lists at the start report nothing. Later changes are in force when they are reported.
func TestChangesAreReported(t *testing.T) {
	dir := t.TempDir()
	a, b := "/ipfs/"+rawCID("a").String(), "/ipfs/"+rawCID("b").String()
	write(t, filepath.Join(dir, "one.deny"), a)
	reports := make(chan []string, 9)
	p := serve(t, Options{Dirs: []string{dir}, Changed: func(tags []string) { reports <- tags }})
	write(t, filepath.Join(dir, "two.deny"), b)
	if got := <-reports; !slices.Equal(got, cachetag.OfRule(b)) || !p.denies(t, b) {
		t.Errorf("a new file reports %v", got)
	}
	p.Replace(Options{})
	if got := <-reports; !slices.Contains(got, cachetag.OfRule(a)[0]) || p.denies(t, a) {
		t.Errorf("new settings report %v", got)
	}
}

// A peer reports the rules that it may have served without: those that are new after a restart, and
// those of a list that it could not fetch at once. A new peer reports no others.
func TestChangesAtTheStart(t *testing.T) {
	dir, copies := t.TempDir(), filepath.Join(t.TempDir(), "copies")
	rule := func(name string) string { return "/ipfs/" + rawCID(name).String() }
	first, second := newServer(t, rule("c")+"\n"), newServer(t, rule("d")+"\n")
	urls := []weburl.URL{weburl.URL(first.URL), weburl.URL(second.URL)}
	run := func(what string, urls []weburl.URL, inForce string, want ...string) {
		var mu sync.Mutex
		var got []string
		t.Run(what, func(t *testing.T) { // its end stops the policy
			p := serve(t, Options{Dirs: []string{dir}, URLs: urls, CopyDir: copies,
				Client: first.Client(), Interval: 10 * time.Millisecond, Changed: func(tags []string) {
					mu.Lock()
					defer mu.Unlock()
					got = append(got, tags...)
				}})
			testkit.Await(t, "the rule is in force", func() bool { return p.denies(t, inForce) })
		})
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Errorf("%s reports %v, want %v", what, got, want)
		}
	}
	write(t, filepath.Join(dir, "one.deny"), rule("a"))
	run("a new peer", urls[:1], rule("c"))
	run("a restart", urls[:1], rule("c"))
	write(t, filepath.Join(dir, "one.deny"), rule("a")+"\n"+rule("b"))
	run("a changed file", urls[:1], rule("b"), cachetag.OfRule(rule("b"))...)
	write(t, filepath.Join(dir, "two.deny"), rule("e"))
	run("a new file", urls[:1], rule("e"), cachetag.OfRule(rule("e"))...)
	run("a new URL", urls, rule("d"), cachetag.OfRule(rule("d"))...)

	var failed atomic.Bool
	late := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !failed.Swap(true) {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprintln(w, rule("f"))
	}))
	defer late.Close()
	copies = filepath.Join(t.TempDir(), "copies")
	run("a new peer after a failed fetch", []weburl.URL{weburl.URL(late.URL)}, rule("f"),
		cachetag.OfRule(rule("f"))...)
}
