package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/pinstatus"
)

// overview is the JSON output of status without arguments.
type overview struct {
	API    string         `json:"api"`
	Asked  string         `json:"asked"`  // ID of the peer that answered
	Leader string         `json:"leader"` // ID; empty without a leader
	Term   uint64         `json:"term"`
	Pins   pinCount       `json:"pins"`
	Peers  []peerOverview `json:"peers"`
	// Buckets has the names of the buckets of the S3 API.
	Buckets []string `json:"buckets,omitempty"`
	// Alerts are sorted by severity.
	Alerts []client.Alert `json:"alerts"`
}

// pinCount counts pins by their progress on all holders.
type pinCount struct {
	Total      int `json:"total"`
	Held       int `json:"held"`        // complete on all reachable holders, at least one
	InProgress int `json:"in_progress"` // a holder has yet to fetch it
	Failing    int `json:"failing"`     // a holder could not fetch it
	// Unreachable counts pins whose only holders do not answer.
	Unreachable int `json:"unreachable"`
	// Fewer counts held pins with holders that do not answer.
	Fewer int `json:"fewer"`

	copies wire.Copies
}

// peerOverview is one peer. Fields that it did not report are absent.
type peerOverview struct {
	ID      string  `json:"id"`
	Name    string  `json:"name"`
	Version string  `json:"version,omitempty"`
	Leader  bool    `json:"leader"`
	Error   string  `json:"error,omitempty"`
	Voter   *bool   `json:"voter,omitempty"`
	Applied *uint64 `json:"applied,omitempty"`
	// Behind is the number of log entries that another peer has applied and this one has not.
	Behind *uint64 `json:"behind,omitempty"`
	// Waiting is the reason why a peer that has caught up has no vote yet.
	Waiting    string         `json:"waiting,omitempty"`
	Pins       map[string]int `json:"pins"` // by status
	RepoSize   *uint64        `json:"repo_size,omitempty"`
	StorageMax *uint64        `json:"storage_max,omitempty"`
}

func showOverview(ctx context.Context, s *session) error {
	o, err := readOverview(ctx, s)
	switch {
	case err != nil:
		return err
	case s.json:
		return s.object(o)
	case s.quiet:
		s.printf("%d/%d", o.Pins.Held, o.Pins.Total)
		return nil
	}
	return o.print(s)
}

// readOverview asks for the state of all peers and pins.
func readOverview(ctx context.Context, s *session) (overview, error) {
	o := overview{API: s.api.URL()}
	seen, err := s.api.Overview(ctx)
	if err != nil {
		return o, err
	}
	o.Asked, o.Leader, o.Term, o.Alerts = seen.Asked, seen.Leader, seen.Term, seen.Alerts
	if o.Leader != "" {
		all, _ := s.api.Buckets(ctx) // a peer of an earlier release has none
		for _, b := range all {
			o.Buckets = append(o.Buckets, b.Name)
		}
	}
	at := make(map[string]*peerOverview)
	o.Peers = make([]peerOverview, len(seen.Peers))
	for i, p := range seen.Peers {
		o.Peers[i] = newPeerOverview(p, p.ID == seen.Leader)
		at[p.ID] = &o.Peers[i]
	}
	err = s.api.StatusAll(ctx, client.StatusOptions{Stale: true}, func(info client.PinStatus) error {
		o.Pins.add(info)
		for id, p := range info.Peers {
			if peer := at[id]; peer != nil {
				peer.Pins[string(p.Status)]++
			}
		}
		s.bar.show("counting pins", uint64(o.Pins.Total), 0, strconv.Itoa(o.Pins.Total))
		return nil
	})
	return o, err
}

func newPeerOverview(p client.PeerOverview, leads bool) peerOverview {
	o := peerOverview{ID: p.ID, Name: p.Name, Version: p.Version, Leader: leads, Error: p.Error,
		Waiting: p.Waiting, Pins: make(map[string]int)}
	if p.Error == "" {
		most := p.Disk.Used + p.Disk.Free
		o.Voter, o.Applied, o.Behind, o.RepoSize, o.StorageMax = &p.Consensus.Voter, &p.Consensus.Applied,
			&p.Behind, &p.Disk.Used, &most
	}
	return o
}

func (c *pinCount) add(info client.PinStatus) {
	c.Total++
	sum := summarize(info)
	sum.AddTo(&c.copies)
	switch sum.State() {
	case pinstatus.Failed:
		c.Failing++
	case pinstatus.Fetching, pinstatus.Queued:
		c.InProgress++
	case pinstatus.Unreachable:
		c.Unreachable++
	default:
		c.Held++
		c.Fewer += min(sum.Away, 1)
	}
}

// meaning says whether all content is available, in the words of the console.
func (o overview) meaning() string {
	var down []string
	for _, p := range o.Peers {
		if p.Error != "" {
			down = append(down, printable(cmp.Or(p.Name, p.ID)))
		}
	}
	text := pinstatus.Availability(down, uint64(o.Pins.Total), &o.Pins.copies)
	if o.Pins.Fewer > 0 {
		text += " Some copies of " + human.Plural(o.Pins.Fewer, "pin") + " are unreachable."
	}
	return text
}

func (o overview) print(s *session) error {
	leader, asked := "none (no quorum)", o.Asked
	for _, p := range o.Peers {
		if p.Leader {
			leader = fmt.Sprintf("%s (term %d)", printable(p.Name), o.Term)
		}
		if p.ID == o.Asked {
			asked = printable(p.Name)
		}
	}
	s.printf("Peer    %s at %s", asked, o.API)
	s.printf("Leader  %s", leader)
	if n := len(o.Buckets); n > 5 {
		s.printf("Buckets %d: %s, ...", n, strings.Join(o.Buckets[:5], ", "))
	} else if n > 0 {
		s.printf("Buckets %d: %s", n, strings.Join(o.Buckets, ", "))
	}
	counts := fmt.Sprintf("%d held, %d in progress, %d failing", o.Pins.Held, o.Pins.InProgress,
		o.Pins.Failing)
	if o.Pins.Unreachable > 0 {
		counts += fmt.Sprintf(", %d unreachable", o.Pins.Unreachable)
	}
	s.printf("Pins    %d: %s", o.Pins.Total, counts)
	s.printf("        %s\n", o.meaning())
	t := s.table("PEER", "ROLE", "BEHIND", "PINNED", "WAITING", "FAILING", "DISK", "STATE")
	for _, p := range o.Peers {
		pinned, waiting, failing := "-", "-", "-"
		if p.Error == "" {
			pinned, waiting, failing = p.tally()
		}
		disk := "-"
		if p.RepoSize != nil {
			disk = human.Size(*p.RepoSize) + " of " + human.Size(*p.StorageMax)
		}
		state := "up"
		switch {
		case p.Error != "":
			state = "down"
		case p.Waiting != "":
			state = "up; no vote: " + p.Waiting
		}
		if err := t.row(cmp.Or(p.Name, p.ID), p.role(), number(p.Behind), pinned, waiting, failing, disk,
			state); err != nil {
			return err
		}
	}
	if err := t.end(); err != nil || len(o.Alerts) == 0 {
		return err
	}
	s.printf("")
	for _, a := range o.Alerts {
		s.printf("! %s", printable(a.Text))
		if a.Repair != "" {
			s.printf("  %s", printable(a.Repair))
		}
	}
	return nil
}

func (p peerOverview) role() string {
	switch {
	case p.Leader:
		return "leader"
	case p.Voter != nil && !*p.Voter:
		return "learner"
	case p.Voter == nil:
		return "-"
	}
	return "follower"
}

// tally counts the peer's pins by their progress.
func (p peerOverview) tally() (pinned, waiting, failing string) {
	var held, left, failed int
	for name, n := range p.Pins {
		switch status := client.Status(name); {
		case status == client.Pinned:
			held += n
		case status.Failed():
			failed += n
		case status != client.Remote && status != client.Sharded:
			left += n
		}
	}
	return strconv.Itoa(held), strconv.Itoa(left), strconv.Itoa(failed)
}

func number(n *uint64) string {
	if n == nil {
		return "-"
	}
	return strconv.FormatUint(*n, 10)
}
