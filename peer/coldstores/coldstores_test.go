package coldstores

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/test/testkit"
)

// healthy returns a cluster whose members a, b and c have the stores A, B and C in one bucket.
func healthy() api.Overview {
	o := api.Overview{Leader: "a", Copies: new(api.Copies)}
	for _, name := range []string{"a", "b", "c"} {
		o.Peers = append(o.Peers, api.PeerOverview{Vitals: api.Vitals{ID: name, Name: name,
			Cold: &api.ColdVitals{Store: strings.ToUpper(name), Place: "s3://bucket/p",
				Max: 1 << 40, DiskUsed: 50 << 20, DiskMax: 100 << 20}}})
	}
	return o
}

func TestClusterMayNeedAStore(t *testing.T) {
	for _, row := range []struct {
		change func(*api.Overview)
		want   string
	}{
		{func(*api.Overview) {}, ""},
		{func(o *api.Overview) { o.Peers[1].Cold = nil }, ""},
		{func(o *api.Overview) { o.Copies.Single, o.Copies.BelowMinimum = 1, 1 }, ""},
		{func(o *api.Overview) { o.Peers[1].Cold.Store = "X" }, "the member b uses it"},
		{func(o *api.Overview) { o.Peers[1].Error = "down" }, "b does not answer"},
		{func(o *api.Overview) { o.Peers[1].Error, o.Peers[1].Cold = "down", nil }, "b does not answer"},
		{func(o *api.Overview) { o.Leader = "" }, "no leader"},
		{func(o *api.Overview) { o.Copies = nil }, "not counted"},
		{func(o *api.Overview) { o.Copies.Away = 1 }, "last copy of 1 pin"},
		{func(o *api.Overview) { o.Copies.Incomplete = 2 }, "last copy of 2 pins"},
	} {
		o := healthy()
		row.change(&o)
		if got := whyNeeded(o, "X"); !strings.Contains(got, row.want) || row.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, row.want)
		}
	}
}

func hourlyStores() *Stores {
	return &Stores{o: Options{Round: time.Hour, Cluster: func() string { return "ours" }}}
}

func TestStoreWithoutAMember(t *testing.T) {
	const noToken = 0
	s, now := hourlyStores(), time.Now()
	for _, row := range []struct {
		cluster       string
		age           time.Duration
		state         string
		plain, forced api.ErrorCode
	}{
		{"ours", quietPeriod, api.StoreUnused, "", ""},
		{"ours", quietPeriod - time.Hour, api.StoreUnused, api.CodeNeedsForce, ""},
		{"ours", 3 * time.Hour, api.StoreUnused, api.CodeNeedsForce, ""},
		{"ours", 170 * time.Minute, api.StoreRecent, api.CodeConflict, api.CodeConflict},
		{"ours", -5 * time.Hour, api.StoreRecent, api.CodeConflict, api.CodeConflict},
		{"ours", noToken, api.StoreUnknown, api.CodeNeedsForce, ""},
		{"", time.Hour, api.StoreRecent, api.CodeConflict, api.CodeConflict},
		{"", quietPeriod, api.StoreUnknown, api.CodeNeedsForce, ""},
		{"theirs", quietPeriod, api.StoreForeign, api.CodeConflict, api.CodeConflict},
	} {
		info := storeInfo{ID: "X", Cluster: row.cluster}
		if row.age != noToken {
			info.LastToken = now.Add(-row.age)
		}
		store := s.describe(info, "/p", healthy(), false)
		if store.State != row.state {
			t.Errorf("%+v: got the state %s", row, store.State)
		}
		for force, want := range map[bool]api.ErrorCode{false: row.plain, true: row.forced} {
			err := s.checkStore(store, force, now)
			got := httperr.CodeOf(err)
			if err != nil && got == "" {
				got = api.CodeOfStatus(httperr.Status(err))
			}
			if got != want {
				t.Errorf("%+v, force %v: %v", row, force, err)
			}
		}
	}
}

// The member that deletes looks at the token itself, whoever asks.
func TestMemberKeepsAStoreWithARecentToken(t *testing.T) {
	const id = "0123456789abcdef"
	const pack = id + "/packs/" + id + id + ".car"
	now := time.Now()
	old := now.Add(-4 * time.Hour)
	for name, row := range map[string]struct {
		named, modified time.Time
		kept            bool
	}{
		"a running disk":             {now, now, true},
		"its clock is slow":          {old, now, true},
		"the volume's clock is slow": {now, old, true},
		"a stopped disk":             {old, old, false},
	} {
		s, dir := hourlyStores(), t.TempDir()
		s.o.Place = cold.New(cold.Options{Place: dir})
		token := fmt.Sprintf("%s/tokens/%d-%s", id, row.named.Unix(), id)
		testkit.WriteTree(t, dir, map[string]string{token: "", pack: "pack"})
		testkit.Must(t, os.Chtimes(filepath.Join(dir, token), row.modified, row.modified))
		_, err := s.removeInOwnPlace(t.Context(), removal{id})
		_, missing := os.Stat(filepath.Join(dir, pack))
		if (missing == nil) != row.kept || strings.Contains(fmt.Sprint(err), "try again at") != row.kept {
			t.Errorf("%s: the removal returns %v, and a look at the pack %v", name, err, missing)
		}
	}
}

func TestEachBucketIsListedOnce(t *testing.T) {
	o := healthy()
	o.Peers[2].Cold.Doubt = "wrong key"
	if groups := byPlace(o); len(groups) != 1 || groups[0][2].Name != "c" {
		t.Errorf("one bucket gives %+v, want one group that ends with the member in doubt", groups)
	}
	o.Peers[0].Cold.Endpoint = "https://s3.example.org"
	if n := len(byPlace(o)); n != 2 {
		t.Errorf("two providers give %d groups", n)
	}
	for _, p := range o.Peers {
		p.Cold.Place = "/mnt/cold"
	}
	if n := len(byPlace(o)); n != 3 {
		t.Errorf("three directories with one name give %d groups", n)
	}
}

func TestSearchesAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := hourlyStores()
		var found listing
		expect := func(what string, o api.Overview, period time.Duration, want int) {
			t.Helper()
			got := 0
			for range period / checkEvery {
				if s.beginSearch(o) {
					s.endSearch(found)
					got++
				}
				<-time.After(checkEvery)
			}
			if got != want {
				t.Errorf("%s: %d searches, want %d", what, got, want)
			}
		}
		expect("without the setting", api.Overview{Peers: make([]api.PeerOverview, 3)}, time.Hour, 0)
		o := healthy()
		expect("two and a half days", o, 60*time.Hour, 3)
		o.Peers[2].Error = "down"
		expect("a member is down", o, time.Hour, 0)
		o.Peers = o.Peers[:2]
		found.stores = []foundStore{{ColdStore: api.ColdStore{State: api.StoreRecent}}}
		expect("it is removed", o, 3*time.Hour, 1)
		expect("its store may be idle", o, time.Minute, 1)
		expect("its store stays in use", o, 23*time.Hour, 0)
	})
}

func TestAlerts(t *testing.T) {
	type cold = api.ColdVitals
	for want, change := range map[string]func(*cold){
		"": func(c *cold) { c.Waiting, c.Unused = 40<<20, []string{"A"} },
		"The cold copies of b do not count: needs s3:GetObject.": func(c *cold) {
			c.Doubt, c.Failure, c.Waiting = "needs s3:GetObject", "fails too", 90<<20
		},
		"needs s3:PutObject. Its disk has room for 50.0 MiB.": func(c *cold) {
			c.Failure, c.Waiting = "needs s3:PutObject", 90<<20
		},
		"b has 60.0 MiB to upload":          func(c *cold) { c.Waiting = 60 << 20 },
		"b misses 2 cold packs":             func(c *cold) { c.AbsentPacks = 2 },
		"has archived 1 pack":               func(c *cold) { c.ArchivedPacks, c.Doubt = 1, "archived" },
		"will delete the cold packs of b":   func(c *cold) { c.Expires, c.Failure = true, "expires" },
		"Another disk has used":             func(c *cold) { c.OtherDisk = true },
		"a and b use the same cold store A": func(c *cold) { c.Store, c.OtherDisk = "A", true },
		"which still take space: X.":        func(c *cold) { c.Unused = []string{"C", "X"} },
	} {
		o := healthy()
		change(o.Peers[1].Cold)
		got := alerts(&o)
		if len(got) != min(1, len(want)) || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %+v, want only %q", got, want)
		}
	}
}
