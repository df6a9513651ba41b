package overview

import (
	"fmt"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// summary sums up the overview in a grade.
func (d draft) summary() api.Verdict {
	v := api.Verdict{Grade: api.Good, Text: d.availabilityText(), Next: d.nextFailureText()}
	if d.hasNoCluster() {
		v.Text, v.Next = "This peer is not in a cluster yet.", "Until it is, nothing can be changed."
	}
	if mirrors := d.mirrorsText(); mirrors != "" {
		v.Text += " " + mirrors
	}
	switch {
	case d.Leader == "" || d.Copies != nil && d.Copies.Away > d.Copies.Unproven:
		v.Grade = api.Bad
	case len(d.Alerts) > 0 || d.Copies == nil && d.Pins > 0:
		v.Grade = api.Warn
	}
	return v
}

// hasNoCluster reports whether this peer still waits to found or to join a cluster.
func (d draft) hasNoCluster() bool {
	voters, _ := d.votes()
	return d.Leader == "" && voters == 0 && len(d.Peers) == 1
}

// availabilityText returns the sentence that says whether all content can be read.
func (d draft) availabilityText() string {
	allAnswer, damaged := d.Answering() == len(d.Peers), d.damagedPeers()
	held := d.Copies != nil && d.Copies.Away+d.Copies.Incomplete == 0
	mirrorsComplete := d.mirrorsText() == ""
	switch {
	case allAnswer && d.Pins == 0 && mirrorsComplete:
		return "Everything works. Nothing is pinned yet."
	case held && d.Pins > 0 && len(damaged) > 0 && d.intactCopies() == 0:
		return pinstatus.Availability(d.Peers, d.Pins, d.Copies, damaged...)
	case allAnswer && held && mirrorsComplete:
		return "Everything is available."
	case allAnswer && held && d.Pins > 0:
		return "All pins are available."
	}
	return pinstatus.Availability(d.Peers, d.Pins, d.Copies)
}

// mirrorsText returns the sentence about failing or partial mirrors, or "" if there are none.
func (d draft) mirrorsText() string {
	var failing, partial int
	for _, p := range d.Peers {
		if p.Answers() { // each peer reports the mirrors of the whole cluster
			failing, partial = max(failing, len(p.FailingMirrors)), max(partial, p.PartialMirrors)
		}
	}
	switch {
	case failing == 1:
		return "A mirror has a problem."
	case failing > 1:
		return fmt.Sprintf("%d mirrors have problems.", failing)
	case partial == 1:
		return "A mirror holds only a part of its source."
	case partial > 1:
		return fmt.Sprintf("%d mirrors hold only parts of their sources.", partial)
	}
	return ""
}

// damagedPeers returns the names of the storing peers that wait for the repair of blocks.
func (d draft) damagedPeers() (names []string) {
	for _, p := range d.Peers {
		if p.Answers() && !p.Edge && p.Disk.Damaged > 0 {
			names = append(names, p.Label())
		}
	}
	return names
}

// intactCopies returns a lower bound for the number of intact, reachable copies of every pin. It
// subtracts one for each peer with damaged blocks, because that peer does not know at once which
// pins are affected. d.count must not be nil.
func (d draft) intactCopies() int {
	stores := 0
	for _, p := range d.Peers {
		if p.Answers() && !p.Edge {
			stores++
		}
	}
	return max(0, d.count.fewestCopies(stores)-len(d.damagedPeers()))
}

// noMarginText is the warning that one more failure would lose the quorum.
const noMarginText = "If one more peer fails, nothing can be changed."

// votes counts the voters, and those of them that answer this peer or the leader.
func (d draft) votes() (voters, online int) {
	for _, p := range d.Peers {
		if !p.Consensus.Voter {
			continue
		}
		voters++
		if p.Answers() || slices.Contains(p.ReachedBy, d.Leader) {
			online++
		}
	}
	return voters, online
}

// margin returns how many more peers may fail without an outage. d.count must not be nil.
func (d draft) margin() *api.Margin {
	var m api.Margin
	if voters, online := d.votes(); d.Leader != "" {
		m.Voters = max(0, online-(voters/2+1))
	}
	m.Content = max(0, d.intactCopies()-1)
	// The count leaves out pins without a proven copy. A scanning peer may have their only one.
	for _, p := range d.Peers {
		if p.Pins.Scanning && d.Copies != nil && d.Copies.Incomplete+d.Copies.Unproven > 0 {
			m.Content = 0
		}
	}
	if human.EssentialPeers(d.Overview) == "" {
		m.Peers = min(m.Voters, m.Content)
	}
	return &m
}

// nextFailureText returns the sentence that describes the effect of another failure.
func (d draft) nextFailureText() string {
	voters, online := d.votes()
	needed := voters/2 + 1
	switch margin := online - needed; {
	case d.Leader == "" && online < needed && voters < len(d.Peers):
		return fmt.Sprintf("Nothing can be changed until %d of %d voters answer (now: %d).", needed,
			voters, online)
	case d.Leader == "" && online < needed:
		return fmt.Sprintf("Nothing can be changed until %d of %d peers answer (now: %d).", needed,
			voters, online)
	case d.Leader == "":
		return "The peers are electing a leader. Until then, nothing can be changed."
	case human.IsLoneVolunteer(d.Overview):
		return "This peer mirrors an archive as a volunteer."
	case len(d.Peers) == 1:
		return "This is the only peer. If it fails, nothing can be read."
	case margin <= 0 && d.singleCopyPins() > 0:
		return noMarginText + " " + pinsHave(d.singleCopyPins()) + " only one reachable copy."
	case margin <= 0:
		return noMarginText
	case human.EssentialPeers(d.Overview) != "":
		return "If " + human.EssentialPeers(d.Overview) + " fails, nothing can be changed."
	case d.singleCopyPins() > 0:
		return pinsHave(d.singleCopyPins()) + " only one reachable copy."
	case d.MayLose == nil:
		return "How many peers can fail is unknown until the copies are counted."
	case d.MayLose.Peers == 0:
		return "No other peer may fail until the missing copies are back."
	}
	spare := human.SpareHolders(d.Overview, max(1, d.copies.Min, d.ownMinimum))
	switch peers := min(d.MayLose.Peers, spare); {
	case peers < 0:
		return "Adds can fail until more peers answer."
	case peers == 0:
		return "If one more peer fails, everything stays readable, but adds can fail."
	case peers == 1:
		return "One peer can fail without an interruption."
	default:
		return fmt.Sprintf("%d peers can fail without an interruption.", peers)
	}
}

// singleCopyPins returns the number of pins with only one reachable copy, or 0 if it is unknown.
func (d draft) singleCopyPins() int {
	if d.Copies == nil {
		return 0
	}
	return d.Copies.Single
}

func pinsHave(pins int) string {
	if pins == 1 {
		return "1 pin has"
	}
	return fmt.Sprintf("%d pins have", pins)
}
