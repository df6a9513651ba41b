package pinstatus

import (
	"fmt"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// summaryOf takes one letter for the status of each of the peers a, b and c.
func summaryOf(letters string, assigned ...string) Summary {
	statuses := map[rune]clusterapi.TrackerStatus{
		'h': clusterapi.TrackerStatusPinned, 'f': clusterapi.TrackerStatusPinning, 'q': clusterapi.TrackerStatusPinQueued,
		'e': clusterapi.TrackerStatusPinError, 'd': clusterapi.TrackerStatusClusterError,
		'r': clusterapi.TrackerStatusRemote, 's': clusterapi.TrackerStatusSharded, 'u': clusterapi.TrackerStatusUnpinned,
		'l': clusterapi.TrackerStatusUnexpectedlyUnpinned,
	}
	var members []Holder
	for i, letter := range letters {
		members = append(members, Holder{ID: string(rune('a' + i)), Status: statuses[letter]})
	}
	return Summarize(assigned, 0, members)
}

func TestSummarize(t *testing.T) {
	for name, c := range map[string]struct {
		summary Summary
		state   State
		copies  string
		safe    bool // with two copies for an acknowledgement
	}{
		"all hold it":             {summaryOf("hhh"), Stored, "3/3", true},
		"one is down":             {summaryOf("hdh"), Stored, "2/3", true},
		"two are down":            {summaryOf("hdd"), Stored, "1/3", false},
		"one copy is wanted":      {summaryOf("rhr", "b"), Stored, "1/1", true},
		"another peer is down":    {summaryOf("hhd", "a", "b"), Stored, "2/2", true},
		"a holder has left":       {summaryOf("hrr", "a", "z"), Stored, "1/2", false},
		"its holder is down":      {summaryOf("rdr", "b"), Unreachable, "0/1", false},
		"its holder has left":     {summaryOf("rrr", "z"), Unreachable, "0/1", false},
		"it has no holders yet":   {summaryOf("rrr"), Queued, "0/0", false},
		"one waits":               {summaryOf("hqh"), Queued, "2/3", false},
		"one has lost it":         {summaryOf("hlh"), Queued, "2/3", false},
		"one fetches":             {summaryOf("qfh"), Fetching, "1/3", false},
		"one has failed":          {summaryOf("fqe"), Failed, "0/3", false},
		"sharded, and one down":   {summaryOf("dss"), Sharded, "0/0", false},
		"it is not in the pinset": {summaryOf("uuu"), NotPinned, "0/0", false},
	} {
		s := c.summary
		s.AckCopies = 2
		if s.State() != c.state || fmt.Sprint(s.Held(), "/", s.Wanted()) != c.copies ||
			s.Safe() != c.safe {
			t.Errorf("%s: state %d, safe %t, %s", name, s.State(), s.Safe(), s)
		}
	}
}

// Content is available as long as one complete copy is reachable.
func TestAvailability(t *testing.T) {
	for _, c := range []struct {
		pin  string
		down []string
		want string
	}{
		{"hfe", nil, "All content is available."},
		{"hfd", []string{"c"}, "c is down. All content is still available."},
		{"ffq", nil, "All content is available, except 1 pin without a complete copy yet."},
		{"rdd", []string{"b", "c"}, "b and c are down. 1 pin cannot be read; they may have the only " +
			"copy."},
		{"ffe", nil, "All content is available, except 1 pin without a complete copy. The content of " +
			"1 pin may be lost, or may never have arrived."},
	} {
		var tally Tally
		tally.Add(summaryOf(c.pin), 1)
		var peers []api.PeerOverview
		for _, name := range c.down {
			peers = append(peers, api.PeerOverview{Vitals: api.Vitals{Name: name}, Error: "no route"})
		}
		if got := Availability(peers, 1, &tally.Copies); got != c.want {
			t.Errorf("%s: got %q, want %q", c.pin, got, c.want)
		}
	}
}

// A pin is compared with its minimum, not with the holders that it happens to have.
func TestBelowMinimum(t *testing.T) {
	const (
		held     = clusterapi.TrackerStatusPinned
		fetching = clusterapi.TrackerStatusPinning
		queued   = clusterapi.TrackerStatusPinQueued
		failed   = clusterapi.TrackerStatusPinError
		down     = clusterapi.TrackerStatusClusterError
	)
	for _, c := range []struct {
		name    string
		minimum int
		holders []clusterapi.TrackerStatus
		below   bool
		text    string
	}{
		{"complete", 2, []clusterapi.TrackerStatus{held, held}, false, "2 of 2 peers hold it"},
		{"too few holders", 2, []clusterapi.TrackerStatus{held}, true, "1 of 2 peers hold it"},
		{"a holder is down", 2, []clusterapi.TrackerStatus{held, down}, true, "1 of 2 peers hold it"},
		{"a holder has failed", 2, []clusterapi.TrackerStatus{held, failed}, true, "1 of 2 peers hold it"},
		{"a new pin", 2, []clusterapi.TrackerStatus{fetching, queued}, false, "0 of 2 peers hold it"},
		{"a slow replacement", 2, []clusterapi.TrackerStatus{held, fetching}, true, "1 of 2 peers hold it"},
		{"a spare is down", 1, []clusterapi.TrackerStatus{held, down}, false, "1 of 2 peers hold it"},
		{"every peer", -1, []clusterapi.TrackerStatus{held, down}, false, "1 of 2 peers hold it"},
	} {
		var assigned []string
		var members []Holder
		for i, status := range c.holders {
			id := string(rune('a' + i))
			assigned, members = append(assigned, id), append(members, Holder{ID: id, Status: status})
		}
		s := Summarize(assigned, c.minimum, members)
		s.New = c.name != "a slow replacement"
		if s.BelowMinimum() != c.below || s.String() != c.text {
			t.Errorf("%s: below its minimum: %t, %q", c.name, s.BelowMinimum(), s)
		}
	}
}
