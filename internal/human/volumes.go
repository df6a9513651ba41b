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
// oldest of the times that they have reported.
func Verification(o api.Overview) string {
	oldest := o.At
	for _, p := range o.Peers {
		switch verified := p.Disk.Verified; {
		case p.Edge, p.Error != "" && verified.IsZero():
		case verified.IsZero():
			return p.Label() + " has not reported a check of all its blocks yet"
		case verified.Before(oldest):
			oldest = verified
		}
	}
	return "the last check of all blocks ended " + Ago(oldest, o.At)
}
