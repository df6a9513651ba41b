package overview

import (
	"slices"
	"strings"

	wire "github.com/underlay/underlay/api"
)

// mostNamed is the number of buckets or hosts that an alert names.
const mostNamed = 10

// named joins the names that the responding peers report. It is empty if there are none.
func (o draft) named(of func(wire.PeerOverview) []string) string {
	var names []string
	for _, p := range o.Peers {
		if p.Answers() {
			names = append(names, of(p)...)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > mostNamed {
		names = append(names[:mostNamed], "and more")
	}
	return strings.Join(names, ", ")
}

// bucketAlerts returns one alert for all buckets whose stored settings cannot be applied.
func (o draft) bucketAlerts() []wire.Alert {
	names := o.named(func(p wire.PeerOverview) []string { return p.FaultyBuckets })
	if names == "" {
		return nil
	}
	return []wire.Alert{{Kind: wire.AlertBuckets,
		Text: "These buckets have a policy, CORS or lifecycle rules that cannot be applied, and " +
			"therefore allow and expire nothing: " + names + ".",
		Repair: "\"underlay s3 ls\" names the faults. Replace or delete those settings with an S3 " +
			"client."}}
}
