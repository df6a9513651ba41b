package overview

import (
	"fmt"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

const (
	// lowDisk is the fraction of free space below which an alert is raised.
	lowDisk = 0.1
	// A disk raises an alert if it is predicted to be full within fullSoon.
	fullSoon = 30 * 24 * time.Hour
	// minFreeSpace is the free space below which the cluster counts as full.
	minFreeSpace = 1 << 20
)

// room returns the usable space of the members that take pins now.
func (d draft) room() *api.Room {
	var free, size []uint64
	for _, p := range d.Peers {
		if p.Answers() && !p.Edge && (!p.Draining || !d.sharesStorage()) {
			free = append(free, p.Disk.Room())
			size = append(size, p.Space().Used+p.Space().Free)
		}
	}
	copies := len(free)
	if d.sharesStorage() {
		copies = max(d.copies.Min, min(d.copies.Max, len(free)))
	}
	return &api.Room{Copies: d.copies, Free: usableSpace(free, copies),
		Size: usableSpace(size, copies)}
}

// sharesStorage reports whether pins get a fixed number of copies by default, instead of a copy on
// every peer.
func (d draft) sharesStorage() bool { return d.copies.Max > 0 }

// usableSpace returns how many bytes of content fit on members with the given free space, if each
// copy must be on a different member.
func usableSpace(spaces []uint64, copies int) uint64 {
	if copies == 0 || len(spaces) < copies {
		return 0
	}
	slices.Sort(spaces)
	var sum uint64
	for _, space := range spaces {
		sum += space
	}
	for largest := len(spaces) - 1; spaces[largest] > sum/uint64(copies); largest-- {
		// The member with the most free space could fit more than one copy of all content, but may hold
		// only one copy. Assign it that copy, and spread the other copies over the remaining members.
		sum -= spaces[largest]
		copies--
	}
	return sum / uint64(copies)
}

// othersHaveSpace reports whether the cluster has enough free space to put new content on other
// members when one member is full.
func (d draft) othersHaveSpace() bool {
	return d.sharesStorage() && d.Room.Free >= minFreeSpace &&
		float64(d.Room.Free) >= lowDisk*float64(d.Room.Size)
}

// roomAlerts returns an alert if the cluster as a whole is nearly full. It applies only if pins
// have a fixed number of copies; otherwise diskAlerts covers each peer.
func (d draft) roomAlerts() []api.Alert {
	if !d.sharesStorage() || d.Room.Size == 0 || d.othersHaveSpace() {
		return nil
	}
	repair := "Add a peer, enlarge the smaller disks, or " + d.storeLessAdvice() + "."
	if slices.ContainsFunc(d.Peers, func(p api.PeerOverview) bool { return p.Space() != p.Disk }) {
		repair = "Only the disks take new content until the uploads of cold packs work."
	} else if slices.ContainsFunc(d.Peers, isBoundByPlace) {
		repair = "Add a peer, enlarge the volume or quota of storage.cold, or " +
			d.storeLessAdvice() + "."
	} else if slices.ContainsFunc(d.Peers, isBoundByColdMax) {
		repair = "Add a peer, raise storage.cold_max, or " + d.storeLessAdvice() + "."
	}
	return []api.Alert{{Kind: api.AlertRoom, Grave: d.Room.Free < minFreeSpace, Repair: repair,
		Text: "The cluster is nearly full. It has room for " + human.Room(*d.Room) + "."}}
}

func isBoundByColdMax(p api.PeerOverview) bool { return p.Cold != nil && !p.Cold.DiskIsClogged() }

func isBoundByPlace(p api.PeerOverview) bool { return isBoundByColdMax(p) && p.Cold.Bounded }

// storeLessAdvice says how to release space. A volunteer cannot remove the pins of its mirror.
func (d draft) storeLessAdvice() string {
	if slices.ContainsFunc(d.Peers, func(p api.PeerOverview) bool { return p.Volunteer }) {
		return "lower the mirror's limit with \"underlay mirrors set volunteer --max SIZE\""
	}
	return "remove pins"
}

// diskAlerts returns an alert if a peer's disk is full, or will be.
func (d draft) diskAlerts(p api.PeerOverview) []api.Alert {
	space, what, remedy := p.Space(), "disk", "Raise storage.max, enlarge the disk"
	if isBoundByPlace(p) {
		what, remedy = "cold store", "Enlarge the volume or quota of storage.cold"
	} else if isBoundByColdMax(p) {
		what, remedy = "cold store", "Raise storage.cold_max"
	}
	a := api.Alert{Kind: api.AlertDisk, Peer: p.ID,
		Repair: remedy + ", or " + d.storeLessAdvice() + " and run \"underlay gc\"."}
	fullIn := time.Duration(space.FullIn) * time.Second
	switch all := space.Used + space.Free; {
	case p.Cold.DiskIsClogged():
		a.Text = fmt.Sprintf("The disk of %s is nearly full of data that cannot move to the cold "+
			"place: blocks with links, the index, or other files.", p.Label())
	case all > 0 && space.Fill() > 1-lowDisk:
		a.Text = fmt.Sprintf("The %s of %s is nearly full.", what, p.Label())
	case human.IsLoneVolunteer(d.Overview): // its growth ends at the mirror's limit
		return nil
	case fullIn > 0 && fullIn < fullSoon:
		a.Text = fmt.Sprintf("The %s of %s will be full in %s at the current rate.", what, p.Label(),
			human.Plural(max(1, int(fullIn.Hours()/24)), "day"))
	default:
		return nil
	}
	if !p.Edge && d.othersHaveSpace() {
		a.Repair = "Other peers take new content: the cluster has room for " + human.Room(*d.Room) +
			". \"underlay balance\" shows whether pins are transferred to them."
	}
	return []api.Alert{a}
}
