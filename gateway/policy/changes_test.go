package policy

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/cachetag"
)

func TestTagsOfAChange(t *testing.T) {
	a, b := "/ipfs/"+rawCID(t, "a").String(), "/ipns/example.org/page"
	hash := "//" + strings.Repeat("1f", 32)
	var many strings.Builder
	for i := range mostChangedTags {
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
	a, b := "/ipfs/"+rawCID(t, "a").String(), "/ipfs/"+rawCID(t, "b").String()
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
