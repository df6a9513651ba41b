package traffic

import (
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func take(t testing.TB, m *Meter, to Recipient, n int) {
	f := m.Begin(to)
	if !f.TakeNow(n) {
		if err := f.Take(t.Context(), n); err != nil {
			t.Error(err)
		}
	}
	f.End()
}

func TestTablesFindALateUserInACrowd(t *testing.T) {
	m := open(t, newOptions(t, Limits{Monthly: 1e15}))
	late := Recipient{Key: "app", Client: Client{Addr: netip.MustParseAddr("2001:db8::")}, Root: "big"}
	for i := range 50_000 {
		take(t, m, Recipient{Client: clientNumber(i), Root: strconv.Itoa(i)}, 1000)
		if i >= 25_000 && i%100 == 0 {
			take(t, m, late, 1000)
		}
	}
	u := m.Usage(10)
	if len(u.Roots) != 10 || u.Roots[0] != (User{"big", 250_000}) ||
		u.Clients[0] != (User{"2001:db8::/64", 250_000}) ||
		!slices.Equal(u.Keys, []User{{"", 50_000_000}, {"app", 250_000}}) {
		t.Errorf("%+v", u)
	}
	if all := m.Usage(1e6); max(len(all.Roots), len(all.Clients)) > tableSize*shards {
		t.Errorf("%d roots, %d clients", len(all.Roots), len(all.Clients))
	}
}

func TestTablesCoverOneToTwoDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Rate: rate}))
		began := time.Now()
		for _, root := range []string{"a", "b", "c"} {
			time.Sleep(20 * time.Hour)
			take(t, m, Recipient{Root: root}, 5)
		}
		u := m.Usage(10)
		if !slices.Equal(u.Roots, []User{{"b", 5}, {"c", 5}}) || u.Since.Sub(began) != day ||
			m.Level().Sent != 15 {
			t.Errorf("%+v", u)
		}
	})
}

func BenchmarkSmallTransfer(b *testing.B) {
	m := open(b, newOptions(b, Limits{Monthly: 1e18}))
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() && m.Admits(WithoutKey) {
			take(b, m, Recipient{Client: clientNumber(1), Root: "bafy"}, 4096)
		}
	})
}
