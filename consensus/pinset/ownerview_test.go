package pinset

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// An owner finds pins by the names and metadata of its own claims, in their order, page by page.
func TestScanFindsOwnNames(t *testing.T) {
	random := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	m := testMachine(t, t.TempDir())
	owners := []string{"", "user a", "user b"}
	index := uint64(0)
	change := func(n int) {
		e, err := m.Entry(t.Context(), pintest.Cid(n))
		if err != nil {
			t.Fatal(err)
		}
		owner := owners[random.IntN(len(owners))]
		if random.IntN(4) == 0 {
			e = e.Without(func(c Claim) bool { return c.Owner == owner })
		} else {
			p := pintest.Plain(n)
			p.Name = []string{"", "a", "a\x00", "ab", "b", "c"}[random.IntN(6)]
			p.Metadata = map[string]string{"k": fmt.Sprint(random.IntN(3))}
			p.Timestamp = time.Unix(random.Int64N(5), 0)
			if random.IntN(4) == 0 {
				p.ExpireAt = time.Now().Add(-time.Hour)
			}
			e = e.With(Claim{Owner: owner, Pin: p})
		}
		index++
		m.Apply(command(t, index, 1, index, e.Op()))
	}
	const pins = 40
	for range 10 * pins {
		change(random.IntN(pins))
	}
	sees := func(e Entry) bool { return !e.Pin.Cid.Equals(pintest.Cid(3)) }
	views := []OwnerView{tenantView(m, "user a", new(0))}
	for _, owner := range owners {
		views = append(views, OwnerView{Store: m.Store, Owner: owner, Sees: sees})
	}
	for _, s := range views {
		owner := s.Owner
		for _, q := range []Query{{}, {NamePrefix: "a"}, {ByName: true}, {NamePrefix: "zz"},
			{MetaKey: "k"}, {MetaKey: "k", MetaValue: "1", NamePrefix: "a"}, {ByDate: true}} {
			for _, q.Backward = range []bool{false, true} {
				want := selected(t, s, q, pins)
				for _, q.Limit = range []int{0, 1, 3} {
					if got := pages(t, s, q); !slices.Equal(got, want) {
						t.Errorf("%q asks %+v: got %d pins %q, want %d %q", owner, q, len(got), got, len(want), want)
					}
				}
			}
		}
	}
	verify(t.Context(), t, m)
}

// selected returns the pins that a query must find, one by one, without an index.
func selected(t *testing.T, v OwnerView, q Query, pins int) (found []string) {
	t.Helper()
	var keys []string
	for n := range pins {
		p, err := v.Get(t.Context(), pintest.Cid(n))
		if err == nil && q.selects(p) && (!q.ByName || p.Name != "") {
			keys = append(keys, q.CursorAfter(p)+" "+describe(p))
		}
	}
	slices.SortFunc(keys, func(a, b string) int {
		return bytes.Compare(cursorBytes(t, a), cursorBytes(t, b))
	})
	if q.Backward {
		slices.Reverse(keys)
	}
	return keys
}

func cursorBytes(t *testing.T, line string) []byte {
	t.Helper()
	cursor, _, _ := bytes.Cut([]byte(line), []byte(" "))
	raw, err := decodeCursor(string(cursor))
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func describe(p clusterapi.Pin) string { return fmt.Sprintf("%s %q %v", p.Cid, p.Name, p.Metadata) }

// pages returns what a query finds, page by page.
func pages(t *testing.T, v OwnerView, q Query) (found []string) {
	t.Helper()
	for {
		on := 0
		next, err := v.Scan(context.Background(), q, func(p clusterapi.Pin) error {
			on++
			found = append(found, q.CursorAfter(p)+" "+describe(p))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if q.After = next; next == "" {
			return found
		}
		if on != q.Limit {
			t.Errorf("a page of %+v has %d pins", q, on)
		}
	}
}
