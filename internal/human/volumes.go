package human

import (
	"strings"

	"github.com/underlay/underlay/api"
)

// Sickness describes the sick volumes of a peer, as in "its log volume is hung". It names no path.
func Sickness(volumes []api.SickVolume) string {
	parts := make([]string, len(volumes))
	for i, v := range volumes {
		parts[i] = "its " + v.Volume + " volume is " + v.Fault
	}
	return strings.Join(parts, ", and ")
}

// Verification says when the storing peers last finished a check of all their blocks. It gives the
// oldest of the times that they have reported. Those times say nothing about cold packs.
func Verification(o api.Overview) string {
	oldest, checked := o.At, "all blocks"
	for _, p := range o.Peers {
		if p.Cold != nil {
			checked = "the blocks on the disks"
		}
		switch verified := p.Disk.Verified; {
		case p.Edge, p.Error != "" && verified.IsZero():
		case verified.IsZero():
			return p.Label() + " has not reported a check of all its blocks yet"
		case verified.Before(oldest):
			oldest = verified
		}
	}
	return "the last check of " + checked + " ended " + Ago(oldest, o.At)
}

// SuspectStores names the peers that have found damage in their cold packs, and have not verified
// all of them since. It returns "" if there are none.
func SuspectStores(o api.Overview) string {
	var names []string
	for _, p := range o.Peers {
		if p.Cold != nil && p.Cold.Suspect {
			names = append(names, p.Label())
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "cold packs of " + strings.Join(names, ", ") + " were damaged, so writes read their " +
		`cold blocks until "underlay verify --cold" finds no damage`
}
