package s3

import (
	"context"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/overview"
)

// section returns the part of S3 in the cluster's overview.
func (s *Service) section() overview.Section {
	return overview.Section{Summarize: bucketAlerts,
		Report: func(ctx context.Context, v *api.Vitals) { v.FaultyBuckets, _ = s.buckets.Faulty(ctx) }}
}

// bucketAlerts returns one alert for all buckets whose stored settings cannot be applied.
func bucketAlerts(o *api.Overview) []api.Alert {
	names := overview.Names(o, func(p api.PeerOverview) []string { return p.FaultyBuckets })
	if names == "" {
		return nil
	}
	return []api.Alert{{Kind: api.AlertBuckets,
		Text: "These buckets have a policy, CORS or lifecycle rules that cannot be applied, and " +
			"therefore allow and expire nothing: " + names + ".",
		Repair: "\"underlay s3 ls\" names the faults. Replace or delete those settings with an S3 " +
			"client."}}
}
