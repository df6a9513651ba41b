package buckets

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// The rules read only the keys below their prefixes, and expire all of those.
func TestExpiryByPrefixes(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("long", stemBytes/2)
	rules := []Rule{{UploadDays: 1}, {Prefix: "b/old", Days: 1}, {Prefix: "b/", Days: 1},
		{Prefix: "d", Days: 1}, {Prefix: long + "/x", Days: 1}}
	if got := expiringPrefixes(rules); !slices.Equal(got, []string{"b/", "d", long + "/x"}) {
		t.Errorf("the prefixes are %q", got)
	}
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	b := s.Make(t, "prefixes", Settings{Rules: rules})
	kept := []string{"a", "b", "c", long, long + "/w", long + "/y", "z"}
	for _, key := range append([]string{"b/", "b/old/1", "b/z", "d", "dd", long + "/x1"}, kept...) {
		put(t, b, Object{Key: key}, "content")
	}
	s.o.Now = func() time.Time { return time.Now().AddDate(0, 0, 3) }
	testkit.Must(t, b.expire(ctx))
	page, err := b.List(ctx, Query{Limit: 100})
	testkit.Must(t, err)
	if !slices.EqualFunc(page.Objects, kept, func(o Object, key string) bool { return o.Key == key }) {
		t.Errorf("%d objects are left, want %d", len(page.Objects), len(kept))
	}
}
