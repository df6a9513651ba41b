package human

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/underlay/underlay/api"
)

// IsLoneVolunteer reports whether the cluster is one peer that runs to mirror an archive. Its
// content is a copy already, so it gets no advice about backups or more peers.
func IsLoneVolunteer(o api.Overview) bool { return len(o.Peers) == 1 && o.Peers[0].Volunteer }

// MayLose says how many peers may be lost right now.
func MayLose(o api.Overview) string {
	if o.MayLose == nil {
		return "not known yet how many peers may be lost right now"
	}
	peers := Plural(o.MayLose.Peers, "peer")
	if o.MayLose.Peers == 0 {
		peers = "no peer"
	}
	return peers + " may be lost right now; " + FurtherLoss(o)
}

// FurtherLoss says how many lost peers the cluster would no longer tolerate. o.MayLose must not be
// nil.
func FurtherLoss(o api.Overview) string {
	m, adds := o.MayLose, ""
	if o.Room != nil && o.Room.Copies.Min > 0 {
		if spare := SpareHolders(o, o.Room.Copies.Min); spare < 0 {
			adds = "adds fail already, "
		} else if spare < m.Voters {
			adds = fmt.Sprintf("losing %d can stop adds, ", spare+1)
		}
	}
	if names := EssentialPeers(o); names != "" {
		return fmt.Sprintf("%slosing %s stops writes, losing %d can destroy content", adds, names,
			m.Content+1)
	}
	if m.Voters == m.Content {
		return fmt.Sprintf("%slosing %d can stop writes and destroy content", adds, m.Voters+1)
	}
	return fmt.Sprintf("%slosing %d can stop writes, losing %d can destroy content", adds,
		m.Voters+1, m.Content+1)
}

// EssentialPeers names the peers whose loss alone stops writes, because other voters do not reach
// each other. It returns "" if there is none.
func EssentialPeers(o api.Overview) string {
	var names []string
	for _, p := range o.Peers {
		if p.Essential {
			names = append(names, p.Label())
		}
	}
	return strings.Join(names, " or ")
}

// SpareHolders returns how many more peers may fail while adds still find their minimum of holders.
// It is negative if too few answer already. Draining peers count, because adds fall back on them.
func SpareHolders(o api.Overview, minimum int) int {
	spare := -minimum
	for _, p := range o.Peers {
		if p.Answers() && !p.Edge {
			spare++
		}
	}
	return spare
}

// AddsAtRisk returns a clause that warns of a minimum of copies that needs every peer, or more
// peers than answer. Otherwise it returns "".
func AddsAtRisk(o api.Overview, minimum int) string {
	switch spare := SpareHolders(o, minimum); {
	case minimum < 2 || spare > 0:
		return ""
	case spare == 0:
		return fmt.Sprintf("the loss of one peer stops adds, because %d copies need every peer that "+
			"can hold one now", minimum)
	default:
		return fmt.Sprintf("adds fail, because %d copies need as many peers, and only %d can hold "+
			"one now", minimum, minimum+spare)
	}
}

// Room describes how much new content fits into the cluster.
func Room(r api.Room) string {
	copies := Copies(r.Copies.Min, r.Copies.Max) + " copies"
	switch {
	case r.Copies.Max < 0:
		copies = "a copy on every peer"
	case r.Copies.Max == 1:
		copies = "1 copy"
	}
	return Size(r.Free) + " of new content, with " + copies
}

// DiskUsage returns the used share of a peer's space, or "-" if it is unknown.
func DiskUsage(d api.DiskVitals) string {
	if d.Used+d.Free == 0 {
		return "-"
	}
	return strconv.Itoa(int(100*d.Fill())) + "%"
}

// Drain describes the progress of a drain.
func Drain(d api.Drain) string {
	switch {
	case d.Done:
		return "drained; it can be removed"
	case d.Pins == 0:
		return "draining"
	}
	text := fmt.Sprintf("draining, %s and %s left", Plural(d.Pins, "pin"), Size(d.Bytes))
	if why := DrainObstacle(d); why != "" {
		text += "; " + why
	}
	return text
}

// DrainObstacle says why a drain cannot finish, or returns "" if it can.
func DrainObstacle(d api.Drain) string {
	var why []string
	if d.NoRoom > 0 {
		why = append(why, "no other peer that answers has room for "+Plural(d.NoRoom, "pin"))
	}
	if d.NoPeer > 0 {
		why = append(why, "too few other peers for the copies of "+Plural(d.NoPeer, "pin"))
	}
	return strings.Join(why, ", and ")
}
