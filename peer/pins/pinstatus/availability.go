package pinstatus

import (
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// Availability says which peers are down, and whether all content can be read. c is nil if the
// copies have not been counted yet. damaged names the peers with damaged blocks, if some content
// may have no other copy.
func Availability(peers []api.PeerOverview, pins uint64, c *api.Copies,
	damaged ...string) string {
	begin, absent := describeAbsent(peers)
	end := "."
	if len(damaged) > 0 {
		end = ", unless it needs a damaged block of " + strings.Join(damaged, " or ") + "."
	}
	switch {
	case pins == 0:
		return begin + "Nothing is pinned."
	case c == nil:
		return begin + "Counting the copies of all content ..."
	case c.Away+c.Incomplete > 0 && IsColdInDoubt(peers):
		return begin + "The cold place is in doubt, so " + human.Plural(c.Away+c.Incomplete, "pin") +
			" may be unreadable for now."
	case c.Away+c.Incomplete > 0:
		return begin + describeUnreadable(*c, absent) + describeCauses(*c)
	case begin != "":
		return begin + "All content is still available" + end
	}
	return "All content is available" + end
}

// IsColdInDoubt reports whether the cold copies of some peer do not count. Content without a copy
// is then no sign of a loss.
func IsColdInDoubt(peers []api.PeerOverview) bool {
	return slices.ContainsFunc(peers, func(p api.PeerOverview) bool {
		return p.Answers() && p.Cold != nil && p.Cold.Doubt != ""
	})
}

// describeUnreadable returns the sentence about the pins without a reachable copy. The content of
// an absent peer is unknown, so the sentence promises nothing for that peer's return.
func describeUnreadable(c api.Copies, absent string) string {
	const except = "All content is available, except "
	away, others := c.Away-c.Unproven, c.Incomplete+c.Unproven
	switch {
	case away == 1:
		return "1 pin cannot be read; " + absent + " may have the only copy."
	case away > 1:
		return fmt.Sprintf("%d pins cannot be read; %s may have the only copies.", away, absent)
	case c.Unproven > 0:
		return except + human.Plural(others, "pin") + " without a reachable copy."
	case c.Failed > 0:
		return except + human.Plural(others, "pin") + " without a complete copy."
	}
	return except + human.Plural(others, "pin") + " without a complete copy yet."
}

// describeCauses returns the sentences about content that may be gone, each after a space.
func describeCauses(c api.Copies) (text string) {
	for _, cause := range []struct {
		pins int
		text string
	}{
		{c.Lost, "was seen before, and may be lost"},
		{c.Failed - c.Lost, "may be lost, or may never have arrived"},
		{c.Unproven, "may never have arrived, or may be on an absent peer"},
	} {
		if cause.pins > 0 {
			text += " The content of " + human.Plural(cause.pins, "pin") + " " + cause.text + "."
		}
	}
	return text
}

// describeAbsent returns the sentence about the peers that do not reply, and the subject that
// refers to them.
func describeAbsent(peers []api.PeerOverview) (sentence, subject string) {
	var names []string
	state := "down. "
	for _, p := range peers {
		if !p.Answers() {
			names = append(names, p.Label())
		}
		if len(p.ReachedBy) > 0 {
			state = "unreachable. "
		}
		if len(p.Sick) > 0 {
			state = "out of service. "
		}
	}
	switch n := len(names); n {
	case 0:
		return "", "absent holders"
	case 1:
		return names[0] + " is " + state, "it"
	case 2, 3:
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1] + " are " + state, "they"
	default:
		return fmt.Sprintf("%d peers are %s", n, state), "they"
	}
}
