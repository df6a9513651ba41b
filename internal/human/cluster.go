package human

import (
	"fmt"
	"strconv"
	"strings"

	wire "github.com/underlay/underlay/api"
)

// MayLose says how many peers may be lost right now. m is nil if that is unknown.
func MayLose(m *wire.Margin) string {
	if m == nil {
		return "not known yet how many peers may be lost right now"
	}
	peers := Plural(m.Peers, "peer")
	if m.Peers == 0 {
		peers = "no peer"
	}
	return peers + " may be lost right now; " + FurtherLoss(*m)
}

// FurtherLoss says how many lost peers the cluster would no longer tolerate.
func FurtherLoss(m wire.Margin) string {
	if m.Voters == m.Content {
		return fmt.Sprintf("losing %d can stop writes and destroy content", m.Voters+1)
	}
	return fmt.Sprintf("losing %d can stop writes, losing %d can destroy content", m.Voters+1,
		m.Content+1)
}

// Room describes how much new content fits into the cluster.
func Room(r wire.Room) string {
	copies := Copies(r.Copies.Min, r.Copies.Max) + " copies"
	switch {
	case r.Copies.Max < 0:
		copies = "a copy on every peer"
	case r.Copies.Max == 1:
		copies = "1 copy"
	}
	return Size(r.Free) + " of new content, with " + copies
}

// Fill returns the used share of a peer's space, or "-" if it is unknown.
func Fill(d wire.DiskVitals) string {
	if d.Used+d.Free == 0 {
		return "-"
	}
	return strconv.Itoa(int(100*d.Fill())) + "%"
}

// Drain describes the progress of a drain.
func Drain(d wire.Drain) string {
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
func DrainObstacle(d wire.Drain) string {
	var why []string
	if d.NoRoom > 0 {
		why = append(why, "no other peer that answers has room for "+Plural(d.NoRoom, "pin"))
	}
	if d.NoPeer > 0 {
		why = append(why, "too few other peers for the copies of "+Plural(d.NoPeer, "pin"))
	}
	return strings.Join(why, ", and ")
}
