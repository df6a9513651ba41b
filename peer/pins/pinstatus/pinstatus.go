// Package pinstatus describes a pin on all peers. [Status] is the form of the REST API: IPFS
// Cluster's, with the progress of running fetches. [Summarize] is the only place that derives the
// state of a pin from it, so the console, the command line and the pinning service agree.
package pinstatus

import (
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// Progress is how much of a pin a peer has fetched so far.
type Progress = api.Progress

// Status is the status of a pin on all peers.
type Status struct {
	clusterapi.GlobalPinInfo
	Progress map[string]Progress `json:"Progress"` // by peer ID, for peers that are fetching it
	// Minimum is the pin's least number of copies; below 1 if every member holds it.
	Minimum int `json:"Minimum"`
}

// Matches reports whether the status of any peer matches the filter.
func (s Status) Matches(filter clusterapi.TrackerStatus) bool {
	for _, p := range s.PeerMap {
		if p.Status.Match(filter) {
			return true
		}
	}
	return false
}
