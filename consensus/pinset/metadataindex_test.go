package pinset

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// requestsIn returns the TIME of each request that is in all groups, and checks their count.
func requestsIn(ctx context.Context, t *testing.T, m *Machine, groups ...RequestGroup) []string {
	t.Helper()
	values, err := m.Requests(ctx, groups, RequestKeys, RequestKeys+"\x7f", 1000)
	testkit.Must(t, err)
	n, err := m.CountRequests(ctx, groups, RequestKeys, RequestKeys+"\x7f")
	if err != nil || n != len(values) {
		t.Errorf("counted %d requests and listed %d: %v", n, len(values), err)
	}
	var times []string
	for _, v := range values {
		times = append(times, strings.TrimLeft(strings.TrimPrefix(v.Key, RequestKeys), "0"))
	}
	return times
}

func TestMetadataIndex(t *testing.T) {
	m, long := testMachine(t, t.TempDir()), strings.Repeat("x", 2*maxTermBytes)
	time := func(n int) string { return fmt.Sprintf("%016x", n) }
	for i, rest := range []string{
		`{"meta":{"a":"bc","k":"v"},"account":"ann"}`,
		`{"meta":{"ab":"c","k":"v"},"account":"bob"}`,
		`{"meta":{"k":"` + long + `1","":""},"account":"ann"}`,
		`{"meta":{"k":"` + long + `2","a":"bc"}}`,
		`{"meta":{"k":"v"},"account":"ann"}`, // is handed over
		`{"meta":{"k":"v"},"account":"ann"}`, // is deleted
		`{"meta":{"k":"v"`,
	} {
		applyNext(t, m, requestOpWith(time(i+1), 0, rest))
	}
	applyNext(t, m, requestOpWith(time(5), 0, `{"meta":{"k":"v"},"account":"bob"}`),
		DelValueOp(RequestKeys+time(6)))
	all, ann := AllRequests.WithMetadata, RequestsOf("ann").WithMetadata
	for what, c := range map[string]struct {
		groups []RequestGroup
		want   string
	}{
		"all accounts":   {[]RequestGroup{all("k", "v")}, "1 2 5"},
		"one account":    {[]RequestGroup{ann("k", "v")}, "1"},
		"a new account":  {[]RequestGroup{RequestsOf("bob").WithMetadata("k", "v")}, "2 5"},
		"no account":     {[]RequestGroup{UnownedRequests.WithMetadata("a", "bc")}, "4"},
		"the same bytes": {[]RequestGroup{all("ab", "c")}, "2"},
		"a long value":   {[]RequestGroup{all("k", long+"2")}, "4"},
		"an empty item":  {[]RequestGroup{ann("", "")}, "3"},
		"an empty value": {[]RequestGroup{all("k", "")}, ""},
		"two items":      {[]RequestGroup{all("k", "v"), all("a", "bc")}, "1"},
		"disjoint items": {[]RequestGroup{all("ab", "c"), all("a", "bc")}, ""},
		"with a name":    {[]RequestGroup{all("a", "bc"), RequestsNamed("name")}, "1 4"},
	} {
		if got := strings.Join(requestsIn(t.Context(), t, m, c.groups...), " "); got != c.want {
			t.Errorf("%s: got the requests %q, want %q", what, got, c.want)
		}
	}
}

// seekCounter counts the seeks of Store.intersect, which checks its context before each.
type seekCounter struct {
	context.Context
	seeks int
}

func (c *seekCounter) Err() error {
	c.seeks++
	return c.Context.Err()
}

// A search for a rare item costs the same with ten times as many requests. That also holds together
// with an item of all requests, and if the item is frequent in another account.
func TestCostOfMetadataSearch(t *testing.T) {
	rare := RequestsOf("ann").WithMetadata("k", "rare")
	common := RequestsOf("ann").WithMetadata("app", "a")
	var small []int
	for round, total := range []int{100, 1000} {
		m := testMachine(t, t.TempDir())
		var ops []Op
		for n := range total {
			rest := `{"meta":{"app":"a","k":"rare"},"account":"bob"}`
			if n%(total/10) == 0 {
				rest = `{"meta":{"app":"a","k":"rare"},"account":"ann"}`
			} else if n%2 == 0 {
				rest = `{"meta":{"app":"a"},"account":"ann"}`
			}
			ops = append(ops, requestOpWith(fmt.Sprintf("%016x", n), 0, rest))
		}
		applyNext(t, m, ops...)
		var seeks []int
		for _, groups := range [][]RequestGroup{{rare}, {rare, common}, {common, rare},
			{RequestsOf("ann").Unfinished(), common, rare}} {
			ctx := &seekCounter{Context: t.Context()}
			if found := requestsIn(ctx, t, m, groups...); len(found) != 10 || ctx.seeks < 10 {
				t.Errorf("among %d: found %d with %d seeks, want 10", total, len(found), ctx.seeks)
			}
			seeks = append(seeks, ctx.seeks)
		}
		if round == 0 {
			small = seeks
		} else if !slices.Equal(seeks, small) {
			t.Errorf("%d seeks, after %d with a tenth", seeks, small)
		}
	}
}

// The build of the metadata index leaves the other indexes in use, and commits do not complete it.
func TestMetadataIndexHasItsOwnMark(t *testing.T) {
	m := testMachine(t, t.TempDir())
	applyNext(t, m, requestOps(0, 3)...)
	testkit.Must(t, m.discardIndexes(m.builds[1], m.Applied()))
	applyNext(t, m, requestOps(3, 4)...)
	for _, built := range []bool{false, true} {
		if complete, err := m.HasRequestIndex(t.Context()); !complete || err != nil {
			t.Errorf("the request index is incomplete: %v", err)
		}
		if complete, err := m.HasMetadataIndex(t.Context()); complete != built || err != nil {
			t.Errorf("the metadata index is complete: %t, want %t: %v", complete, built, err)
		}
		m.build()
	}
	if found := requestsIn(t.Context(), t, m, AllRequests.WithMetadata("app", "a")); len(found) != 4 {
		t.Errorf("found %d requests, want 4", len(found))
	}
}
