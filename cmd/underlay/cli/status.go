package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

var errNotPinned = fmt.Errorf("%w: it is not pinned", ErrNotFound)

func statusCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "status [NAME|CID...]",
		Short: "Show the state of the cluster, or of pins",
		Long: "Show the state of the cluster: its peers, leader, pins and disks, and the log entries " +
			"that each peer has still to apply. With names or CIDs, show these pins on every peer.",
		ValidArgsFunction: g.completing(offerPins),
	}, func(ctx context.Context, s *session, args []string) error {
		if len(args) == 0 {
			return showOverview(ctx, s)
		}
		if err := s.cids(ctx, args); err != nil {
			return err
		}
		for i, cid := range args {
			if i > 0 && s.forPeople() {
				s.printf("")
			}
			if err := showStatus(ctx, s, cid); err != nil {
				return about(cid, err)
			}
		}
		return nil
	})
}

func showStatus(ctx context.Context, s *session, cid string) error {
	info, err := s.api.Status(ctx, cid)
	if err != nil {
		return err
	}
	if isGone(info) {
		return errNotPinned
	}
	sum := summarize(info)
	if !s.forPeople() {
		return s.result(info, fmt.Sprintf("%s %d/%d", info.Cid, sum.Held(), sum.Wanted()), "")
	}
	s.printf("%s %s", info.Cid, cmp.Or(printable(info.Name), "(no name)"))
	s.printf("%s", sum)
	s.columns("PEER", "STATUS", "SINCE", "TRIES", "ERROR")
	byName := func(a, b string) int {
		return cmp.Or(cmp.Compare(info.Peers[a].Name, info.Peers[b].Name), cmp.Compare(a, b))
	}
	for _, id := range slices.SortedFunc(maps.Keys(info.Peers), byName) {
		p := info.Peers[id]
		s.table.add(peerLabel(id, p), string(p.Status), human.Ago(p.Since, time.Now()),
			strconv.Itoa(p.Tries), brief(p.Error))
	}
	s.endTable() // before the next request
	// Private clusters and earlier releases have no announcements.
	announced, _ := s.api.Announcements(ctx, info.Cid)
	for _, line := range human.Announcements(announced, time.Now()) {
		s.printf("%s", printable(line))
	}
	return nil
}

// overview is the JSON output of status without arguments.
type overview struct {
	API    string         `json:"api"`
	Asked  string         `json:"asked"`  // ID of the responding peer
	Leader string         `json:"leader"` // ID; empty without a leader
	Term   uint64         `json:"term"`
	Pins   pinCount       `json:"pins"`
	Peers  []peerOverview `json:"peers"`
	// Buckets has the names of the S3 buckets.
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
	// Unreachable counts pins whose holders are all down.
	Unreachable int `json:"unreachable"`
	// Fewer counts held pins with some holders down.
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
	// Waiting says why an up-to-date peer has no vote yet.
	Waiting    string         `json:"waiting,omitempty"`
	Pins       map[string]int `json:"pins"` // by status
	RepoSize   *uint64        `json:"repo_size,omitempty"`
	StorageMax *uint64        `json:"storage_max,omitempty"`
	// Repaired is the number of damaged blocks that the peer has replaced since its start.
	Repaired uint64 `json:"repaired,omitempty"`
}

func showOverview(ctx context.Context, s *session) error {
	o, err := readOverview(ctx, s)
	if err != nil {
		return err
	}
	if !s.forPeople() {
		return s.result(o, fmt.Sprintf("%d/%d", o.Pins.Held, o.Pins.Total), "")
	}
	o.print(s)
	return nil
}

// readOverview fetches the state of all peers and pins.
func readOverview(ctx context.Context, s *session) (overview, error) {
	o := overview{API: s.api.URL()}
	seen, err := s.api.Overview(ctx)
	if err != nil {
		return o, err
	}
	o.Asked = seen.Asked
	o.Leader = seen.Leader
	o.Term = seen.Term
	o.Alerts = seen.Alerts
	if o.Leader != "" {
		all, _ := s.api.Buckets(ctx) // earlier releases have none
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
	if err != nil || seen.Copies != nil {
		return o, err
	}
	// The peer was still counting the copies of the pins, so the alert about them was missing.
	seen, err = s.api.Overview(ctx)
	if err != nil {
		return o, err
	}
	o.Alerts = seen.Alerts
	return o, nil
}

func newPeerOverview(p client.PeerOverview, leads bool) peerOverview {
	o := peerOverview{ID: p.ID, Name: p.Name, Version: p.Version, Leader: leads, Error: p.Error,
		Waiting: p.Waiting, Repaired: p.Disk.Repaired, Pins: make(map[string]int)}
	if p.Error == "" {
		most := p.Disk.Used + p.Disk.Free
		o.Voter = &p.Consensus.Voter
		o.Applied = &p.Consensus.Applied
		o.Behind = &p.Behind
		o.RepoSize = &p.Disk.Used
		o.StorageMax = &most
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

// availability says whether all content is available, in the console's wording.
func (o overview) availability() string {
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

func (o overview) print(s *session) {
	leader := "none (no quorum)"
	asked := o.Asked
	for _, p := range o.Peers {
		if p.Leader {
			leader = printable(p.Name)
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
	s.printf("        %s\n", o.availability())
	s.columns("PEER", "ROLE", "BEHIND", "PINNED", "WAITING", "FAILING", "DISK", "STATE")
	for _, p := range o.Peers {
		s.table.add(p.cells()...)
	}
	if len(o.Alerts) > 0 {
		s.printf("")
	}
	for _, a := range o.Alerts {
		s.printf("! %s", printable(a.Text))
		if a.Repair != "" {
			s.printf("  %s", printable(a.Repair))
		}
	}
}

// cells returns the peer's row in the table.
func (p peerOverview) cells() []string {
	name := cmp.Or(p.Name, p.ID)
	role := "-"
	state := "up"
	switch {
	case p.Leader:
		role = "leader"
	case p.Voter != nil && *p.Voter:
		role = "follower"
	case p.Voter != nil:
		role = "learner"
	}
	if p.Error != "" {
		return []string{name, role, "-", "-", "-", "-", "-", "down"}
	}
	if p.Waiting != "" {
		state = "up; no vote: " + p.Waiting
	}
	if p.Repaired > 0 {
		state += "; has repaired " + human.Plural(int(p.Repaired), "damaged block")
	}
	var pinned, waiting, failing int
	for status, n := range p.Pins {
		switch status := client.Status(status); {
		case status == client.Pinned:
			pinned += n
		case status.Failed():
			failing += n
		case status != client.Remote && status != client.Sharded:
			waiting += n
		}
	}
	return []string{name, role, fmt.Sprint(*p.Behind), strconv.Itoa(pinned), strconv.Itoa(waiting),
		strconv.Itoa(failing), human.Size(*p.RepoSize) + " of " + human.Size(*p.StorageMax), state}
}
