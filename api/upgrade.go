package api

import "time"

// Upgrade is the progress of the cluster's upgrade to the release of the responding peer.
type Upgrade struct {
	From string `json:"from"` // the previous release, such as "0.4"
	To   string `json:"to"`
	// Finished reports that the cluster refuses members of the previous release. A new cluster
	// begins finished.
	Finished bool `json:"finished"`
	// Waiting names the members that are not known to run the new release.
	Waiting []string `json:"waiting,omitempty"`
	// RollbackUntil is when the upgrade finishes by itself. It is zero until all members are
	// upgraded, and after the finish.
	RollbackUntil time.Time `json:"rollback_until,omitzero"`
}
