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
