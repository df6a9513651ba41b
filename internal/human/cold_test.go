package human

import (
	"testing"
	"time"

	"github.com/underlay/underlay/api"
)

func TestCold(t *testing.T) {
	now := time.Now()
	at := func(endpoint, place string) *api.ColdVitals {
		return &api.ColdVitals{Endpoint: endpoint, Place: place, Bytes: 1 << 30,
			Listed: now.Add(-12 * time.Minute)}
	}
	for _, row := range []struct {
		peers     []*api.ColdVitals
		want      string
		oneBucket bool
	}{
		{[]*api.ColdVitals{nil, nil}, "", false},
		{[]*api.ColdVitals{at("", "s3://b/p"), at("", "s3://b/p")},
			"2.0 GiB in s3://b/p, listed 12m ago", true},
		{[]*api.ColdVitals{at("", "s3://b/p"), at("", "s3://b/q")},
			"2.0 GiB in 2 places, listed 12m ago", true},
		{[]*api.ColdVitals{at("", "s3://b/p"), at("https://other", "s3://b/p")},
			"2.0 GiB in s3://b/p, listed 12m ago", false},
		{[]*api.ColdVitals{at("", "s3://b/p"), nil}, "1.0 GiB in s3://b/p, listed 12m ago", false},
		{[]*api.ColdVitals{at("", "/p"), {Place: "/p", Retired: 1 << 20}},
			"1.0 GiB in /p, not listed yet; 1.0 MiB wait for deletion", false},
	} {
		o := api.Overview{At: now}
		for _, c := range row.peers {
			o.Peers = append(o.Peers, api.PeerOverview{Seen: now, Vitals: api.Vitals{Cold: c}})
		}
		if got := Cold(o); got != row.want || (OneBucket(o) != "") != row.oneBucket {
			t.Errorf("got %q and %q, want %q and %v", got, OneBucket(o), row.want, row.oneBucket)
		}
	}
}

func TestVerificationSaysNothingAboutColdPacks(t *testing.T) {
	const remedy = "cold packs of p1 were damaged, so writes read their cold blocks until " +
		`"underlay verify --cold" finds no damage`
	for _, row := range []struct {
		cold             *api.ColdVitals
		checked, suspect string
	}{
		{nil, "all blocks", ""},
		{&api.ColdVitals{}, "the blocks on the disks", ""},
		{&api.ColdVitals{Suspect: true}, "the blocks on the disks", remedy},
	} {
		o := api.Overview{At: time.Now(), Peers: make([]api.PeerOverview, 1)}
		p := &o.Peers[0]
		p.Name, p.Cold, p.Disk.Verified = "p1", row.cold, o.At.Add(-2*time.Minute)
		if got := Verification(o); got != "the last check of "+row.checked+" ended 2m ago" {
			t.Errorf("with %+v: %s", row.cold, got)
		}
		if got := SuspectStores(o); got != row.suspect {
			t.Errorf("with %+v: %s", row.cold, got)
		}
	}
}
