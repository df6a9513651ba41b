package commands

import (
	"maps"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// printCapacity prints how many peers may be lost, the room, and the transfers between members.
func printCapacity(s *cli.Session, o api.Overview) {
	if o.Room == nil {
		return
	}
	if !human.IsLoneVolunteer(o) {
		s.Printf("Safety  %s", cli.Printable(human.MayLose(o)))
	}
	s.Printf("Room    %s", human.Room(*o.Room))
	if text := human.Cold(o); text != "" {
		s.Printf("Cold    %s", cli.Printable(text))
	}
	if text := human.OneBucket(o); text != "" {
		s.Printf("        %s", text)
	}
	label := "Fill"
	for _, line := range fillByZone(o) {
		s.Printf("%-8s%s", label, cli.Printable(line))
		label = ""
	}
	s.Printf("Verify  %s", cli.Printable(human.Verification(o)))
	if text := human.SuspectStores(o); text != "" {
		s.Printf("        %s", cli.Printable(text))
	}
	if text := human.Transfers(o.Transfers); text != "" {
		s.Printf("Work    %s", text)
	}
	for _, p := range o.Peers {
		if p.Draining {
			s.Printf("Drain   %s", describeDrain(o, p))
		}
	}
}

// fillByZone returns a line for each zone that says how full its members are. It omits edges.
func fillByZone(o api.Overview) (lines []string) {
	zones := make(map[string][]string)
	for _, p := range o.Peers {
		if zone := p.Tags["zone"]; !p.Edge {
			zones[zone] = append(zones[zone], p.Label()+" "+fillOf(p))
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		line := strings.Join(zones[zone], ", ")
		if zone != "" {
			line = "zone " + zone + ": " + line
		} else if len(zones) > 1 {
			line = "no zone: " + line
		}
		lines = append(lines, line)
	}
	return lines
}

func fillOf(p api.PeerOverview) string {
	if !p.Answers() {
		return "-"
	}
	return human.DiskUsage(p.Space())
}

// describeDrain returns a sentence about a draining member.
func describeDrain(o api.Overview, p api.PeerOverview) string {
	drain, _ := o.Drain(p.ID) // zero until the leader has counted the member's pins
	return cli.Printable(p.Label()) + " is " + human.Drain(drain)
}

// nonVotingRole returns "edge" or "spare" for a member that has no vote by design, or else "".
func nonVotingRole(p api.PeerOverview) string {
	switch {
	case p.Edge:
		return "edge"
	case p.Consensus.Spare:
		return "spare"
	}
	return ""
}
