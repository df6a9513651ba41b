package human

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
)

// IsPublic reports whether a member is known to join the public IPFS network.
func IsPublic(o api.Overview) bool {
	return slices.ContainsFunc(o.Peers, func(p api.PeerOverview) bool { return p.Public != nil })
}

// PublicReachability says whether the public IPFS network can fetch the cluster's content. It
// returns "" for a private cluster.
func PublicReachability(o api.Overview) string {
	var joined, waiting, names int
	var public, failing bool
	var passed time.Time
	for _, p := range o.Peers {
		v := p.Public
		if v == nil || !p.Answers() {
			continue
		}
		public = true
		waiting, names = max(waiting, v.Waiting), max(names, v.Unpublished)
		if v.Known > 0 {
			joined++
		}
		if c := v.Check; c != nil && c.Failure != "" {
			failing = true
		} else if c != nil && c.At.After(passed) {
			passed = c.At
		}
	}
	if !public {
		return ""
	}
	text := fmt.Sprintf("%d of %s connected to the public IPFS network.", joined,
		Plural(len(o.Peers), "peer"))
	switch {
	case joined == 0:
		text = "No peer is connected to the public IPFS network, so strangers cannot find any content."
	case failing:
		text += " Strangers cannot fetch a sample of the content."
	case IsLoneVolunteer(o): // it checks no content
	case passed.IsZero():
		text += " No content has been checked yet."
	default:
		text += " Strangers could fetch a sample of the content " + Ago(passed, o.At) + "."
	}
	if waiting > 0 {
		text += " Waiting: " + Plural(waiting, "announcement") + "."
	}
	if names > 0 {
		text += " Not yet published there: " + Plural(names, "name") + "."
	}
	return text
}

// Announcements formats the announcements of the reachable members.
func Announcements(all []api.Announcement, now time.Time) (lines []string) {
	for _, a := range all {
		switch by := cmp.Or(a.PeerName, a.Peer); {
		case a.Error != "":
		case a.At.IsZero():
			lines = append(lines, "not yet announced by "+by)
		case a.Until.Before(now):
			lines = append(lines, fmt.Sprintf("announced by %s %s, expired", by, Ago(a.At, now)))
		default:
			lines = append(lines, fmt.Sprintf("announced by %s %s, valid until %s", by, Ago(a.At, now),
				a.Until.UTC().Format("2006-01-02 15:04 MST")))
		}
	}
	return lines
}
