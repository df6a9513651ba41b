package pinstatus

import (
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Standing is the status of a pin on the peers that must hold it.
type Standing struct {
	Wanted  bool     // the pinset has the pin; otherwise the rest is empty
	Holders []Holder // the peers that answered
	Away    int      // number of those that did not
	Need    int      // number of holders of an acknowledged pin
}

// Holder is the status of a pin on one peer that must hold it.
type Holder struct {
	ID       peer.ID
	Status   api.TrackerStatus
	Error    string // error of the latest attempt
	Progress        // while it fetches the pin
}

// Held counts the peers that hold the pin.
func (s Standing) Held() int { return s.in(api.TrackerStatusPinned) }

// Safe reports whether the pin has enough holders for an acknowledgement and all reachable peers
// that must hold it do. An absent peer fetches it when it returns.
func (s Standing) Safe() bool {
	return s.Wanted && s.Held() == len(s.Holders) && s.Held() >= s.Need
}

// Any reports whether one of the peers has a status that matches the filter.
func (s Standing) Any(filter api.TrackerStatus) bool { return s.in(filter) > 0 }

func (s Standing) in(filter api.TrackerStatus) int {
	n := 0
	for _, h := range s.Holders {
		if h.Status.Match(filter) {
			n++
		}
	}
	return n
}
