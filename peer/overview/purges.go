package overview

import (
	"fmt"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// maxPurgeDelay is how long a request to purge a CDN's cache may be delayed by the CDN's rate limit
// without an alert.
const maxPurgeDelay = 2 * time.Minute

// purgeAlerts returns an alert if the leader's requests to purge a CDN's cache fail, or have waited
// longer than maxPurgeDelay.
func (d draft) purgeAlerts() []api.Alert {
	leader, ok := d.Peer(d.Leader)
	if !ok || leader.Purges == nil || leader.Purges.Waiting == 0 {
		return nil
	}
	v := leader.Purges
	waited := time.Duration(v.Longest * float64(time.Second))
	a := api.Alert{Kind: api.AlertPurge, Text: fmt.Sprintf(
		"The CDN may still serve denied or replaced content: it has not confirmed %s.",
		human.Plural(v.Waiting, "purge"))}
	switch {
	case len(v.Failures) > 0:
		a.Repair = "The leader retries. Its last attempt: " +
			strings.ReplaceAll(strings.Join(v.Failures, "; "), "\n", "; ") + "."
	case waited > maxPurgeDelay:
		a.Repair = "The oldest has waited " + human.Duration(waited) + ", because the CDN limits the " +
			"rate of purges. If one is urgent, purge the cache by hand."
	default:
		return nil
	}
	return []api.Alert{a}
}
