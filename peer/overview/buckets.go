package overview

import (
	"slices"
	"strings"

	wire "github.com/underlay/underlay/api"
)

// bucketsNamed is the number of buckets that an alert names.
const bucketsNamed = 10

// bucketAlerts returns one alert for all buckets whose stored settings cannot be applied.
func (o draft) bucketAlerts() []wire.Alert {
	var names []string
	for _, p := range o.Peers {
		if p.Answers() {
			names = append(names, p.FaultyBuckets...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > bucketsNamed {
		names = append(names[:bucketsNamed], "and more")
	}
	return []wire.Alert{{Kind: wire.AlertBuckets,
		Text: "These buckets have a policy, CORS or lifecycle rules that cannot be applied, and " +
			"therefore allow and expire nothing: " + strings.Join(names, ", ") + ".",
		Repair: "\"underlay s3 ls\" names the faults. Replace or delete those settings with an S3 " +
			"client."}}
}
