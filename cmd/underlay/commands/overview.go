package commands

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// maxRecountedPins is the largest pinset that the status command counts itself when the peer's
// counts are missing or out of date.
const maxRecountedPins = 10_000

// overview is the output of "underlay status" without arguments.
type overview struct {
	clusterFields
	healthFields
	features []cli.Status
	reported api.Overview
}

// clusterFields are the first fields of an overview in JSON.
type clusterFields struct {
	API    string        `json:"api"`
	Asked  string        `json:"asked"`  // ID of the responding peer
	Leader string        `json:"leader"` // ID; empty without a leader
	Term   uint64        `json:"term"`
	Pins   api.PinCounts `json:"pins"`
	// Counting says that the copies are not counted yet. Until then all pins are in progress.
	Counting bool           `json:"counting,omitempty"`
	Peers    []peerOverview `json:"peers"`
}

// healthFields are the fields of an overview that follow the features' fields in JSON.
type healthFields struct {
	// Alerts are sorted by severity.
	Alerts []client.Alert `json:"alerts"`
	// MayLose says how many peers the cluster can lose. It is null while that is unknown.
	MayLose   *api.Margin    `json:"may_lose"`
	Room      *api.Room      `json:"room,omitempty"`
	Transfers *api.Transfers `json:"transfers,omitempty"`
	Upgrade   *api.Upgrade   `json:"upgrade,omitempty"`
}

// MarshalJSON returns one object with the fields of the core and of all features.
func (o overview) MarshalJSON() ([]byte, error) {
	first, last := []any{o.clusterFields}, []any{o.healthFields}
	for _, f := range o.features {
		first = append(first, f.Content.Fields)
		last = append(last, f.Protection.Fields)
	}
	var fields [][]byte
	for _, part := range slices.Concat(first, last) {
		object, err := json.Marshal(part)
		if err != nil {
			return nil, err
		}
		if part != nil && string(object) != "{}" {
			fields = append(fields, object[1:len(object)-1]) // strip the object's outer braces
		}
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(fields, []byte(","))), nil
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
	Zone     string `json:"zone,omitempty"`
	// Role is "edge" or "spare" for a member that has no vote by design.
	Role     string `json:"role,omitempty"`
	Draining bool   `json:"draining,omitempty"`
	// Chosen, Essential, ReachedBy and Sick are those of the REST API's overview.
	Chosen    bool             `json:"chosen,omitempty"`
	Essential bool             `json:"essential,omitempty"`
	ReachedBy []string         `json:"reached_by,omitempty"`
	Sick      []api.SickVolume `json:"sick,omitempty"`
	// Verified is when the peer's last check of all blocks on its disk ended.
	Verified time.Time `json:"verified,omitzero"`
	// Public is absent if the peer does not join the public IPFS network.
	Public *api.PublicVitals `json:"public,omitempty"`
	// Traffic is absent if the peer does not limit its traffic.
	Traffic *api.TrafficVitals `json:"traffic,omitempty"`
	// Cold is absent if the peer has no place for cold packs.
	Cold *api.ColdVitals `json:"cold,omitempty"`
}

func showOverview(ctx context.Context, s *cli.Session) error {
	o, err := readOverview(ctx, s)
	if err != nil {
		return err
	}
	if !s.HumanOutput() {
		return s.Result(o, fmt.Sprintf("%d/%d", o.Pins.Held, o.Pins.Total), "")
	}
	o.print(s)
	return nil
}

// readOverview fetches the state of all peers and pins.
func readOverview(ctx context.Context, s *cli.Session) (overview, error) {
	seen, err := s.API.Overview(ctx)
	if err != nil {
		return overview{}, err
	}
	if c := seen.Counts; (c == nil || !c.AsOf.IsZero()) && seen.Pins <= maxRecountedPins {
		seen, err = withOwnCount(ctx, s, seen)
		if err != nil {
			return overview{}, err
		}
	}
	counts := cmp.Or(seen.Counts, &api.PinCounts{Total: int(seen.Pins), InProgress: int(seen.Pins)})
	o := overview{
		clusterFields: clusterFields{API: s.API.URL(), Asked: seen.Asked, Leader: seen.Leader,
			Term: seen.Term, Pins: *counts, Counting: seen.Counts == nil},
		healthFields: healthFields{Alerts: seen.Alerts, MayLose: seen.MayLose, Room: seen.Room,
			Transfers: seen.Transfers, Upgrade: seen.Upgrade},
		features: featureStatuses(ctx, s, seen),
		reported: seen,
	}
	for _, p := range seen.Peers {
		o.Peers = append(o.Peers, newPeerOverview(p, p.ID == seen.Leader))
	}
	return o, nil
}

// withOwnCount fetches the status of every pin, and returns the overview with the pins counted
// anew.
func withOwnCount(ctx context.Context, s *cli.Session, seen api.Overview) (api.Overview, error) {
	var tally pinstatus.Tally
	byPeer := make(map[string]map[string]int)
	err := s.API.StatusAll(ctx, client.StatusOptions{Stale: true}, func(info client.PinStatus) error {
		tally.Add(summarize(info), 1)
		for id, p := range info.Peers {
			if byPeer[id] == nil {
				byPeer[id] = make(map[string]int)
			}
			byPeer[id][string(p.Status)]++
		}
		s.Progress.Show("counting pins", uint64(tally.Pins.Total), 0, strconv.Itoa(tally.Pins.Total))
		return nil
	})
	if err != nil {
		return api.Overview{}, err
	}
	// The peer had not counted the pins' copies yet, so its overview has no alert about them.
	// Fetch the overview again.
	if seen.Copies == nil {
		seen, err = s.API.Overview(ctx)
		if err != nil {
			return api.Overview{}, err
		}
	}
	if c := seen.Copies; c != nil { // only a peer knows which content the cluster has seen
		tally.Copies.Lost = min(c.Lost, tally.Copies.Failed)
		tally.Copies.Unproven = min(c.Unproven, tally.Copies.Away)
	}
	seen.Counts = &tally.Pins
	seen.Copies = &tally.Copies
	for i, p := range seen.Peers {
		seen.Peers[i].Counts = &api.PeerCounts{ByStatus: byPeer[p.ID]}
	}
	return seen, nil
}

func newPeerOverview(p client.PeerOverview, leads bool) peerOverview {
	o := peerOverview{ID: p.ID, Name: p.Name, Version: p.Version, Leader: leads, Error: p.Error,
		Waiting: p.Waiting, Repaired: p.Disk.Repaired, Pins: make(map[string]int),
		Zone: p.Tags["zone"], Role: nonVotingRole(p), Draining: p.Draining, Public: p.Public,
		Chosen: leads && p.Consensus.Chosen, Essential: p.Essential, ReachedBy: p.ReachedBy,
		Sick: p.Sick, Verified: p.Disk.Verified}
	if p.Counts != nil {
		maps.Copy(o.Pins, p.Counts.ByStatus)
	}
	if p.Error == "" {
		most := p.Space().Used + p.Space().Free
		o.Voter = &p.Consensus.Voter
		o.Applied = &p.Consensus.Applied
		o.Behind = &p.Behind
		o.RepoSize = &p.Disk.Used
		o.StorageMax = &most
		o.Traffic = p.Traffic
		o.Cold = p.Cold
	}
	return o
}

// availability says whether all content is available, in the console's wording.
func (o overview) availability() string {
	text := cli.Printable(pinstatus.Availability(o.reported.Peers, uint64(o.Pins.Total),
		o.reported.Copies))
	if o.Pins.Fewer > 0 {
		text += " Some copies of " + human.Plural(o.Pins.Fewer, "pin") + " are unreachable."
	}
	return text
}

func (o overview) print(s *cli.Session) {
	leader := "none (no quorum)"
	queried := o.Asked
	for _, p := range o.Peers {
		if p.Leader {
			leader = cli.Printable(p.Name)
		}
		if p.ID == o.Asked {
			queried = cli.Printable(p.Name)
		}
	}
	s.Printf("Peer    %s at %s", queried, o.API)
	s.Printf("Leader  %s", leader)
	o.printFeatures(s, "", func(f cli.Status) []string { return f.Content.Lines })
	counts := fmt.Sprintf("%d held, %d in progress, %d failing", o.Pins.Held, o.Pins.InProgress,
		o.Pins.Failing)
	if o.Pins.Unreachable > 0 {
		counts += fmt.Sprintf(", %d unreachable", o.Pins.Unreachable)
	}
	if o.Counting {
		counts = "not counted yet"
	}
	s.Printf("Pins    %d: %s", o.Pins.Total, counts)
	s.Printf("        %s", o.availability())
	o.printFeatures(s, "        ", func(f cli.Status) []string { return f.Availability })
	if !o.Pins.AsOf.IsZero() {
		s.Printf("        Counted %s.", human.Ago(o.Pins.AsOf, o.reported.At))
	}
	printCapacity(s, o.reported)
	o.printFeatures(s, "", func(f cli.Status) []string { return f.Protection.Lines })
	if text := human.PublicReachability(o.reported); text != "" {
		s.Printf("Public  %s", text)
	}
	if text := human.Allowances(o.reported); text != "" {
		s.Printf("Traffic %s", cli.Printable(text))
	}
	if text := describeUpgrade(o.Upgrade); text != "" {
		s.Printf("Upgrade %s", cli.Printable(text))
	}
	s.Printf("")
	o.printPeers(s)
}

// printFeatures prints some status lines of each feature. The function pick selects the lines.
func (o overview) printFeatures(s *cli.Session, indent string, pick func(cli.Status) []string) {
	for _, f := range o.features {
		for _, line := range pick(f) {
			s.Printf("%s%s", indent, line)
		}
	}
}

// printPeers prints the table of peers, and the alerts.
func (o overview) printPeers(s *cli.Session) {
	heads := []string{"PEER", "ROLE", "BEHIND", "PINNED", "WAITING", "FAILING", "DISK"}
	cold := slices.ContainsFunc(o.Peers, func(p peerOverview) bool { return p.Cold != nil })
	if cold {
		heads = append(heads, "COLD", "TO UPLOAD")
	}
	s.BeginTable(append(heads, "STATE")...)
	for _, p := range o.Peers {
		s.Row(nil, "", p.cells(o.Counting, cold)...)
	}
	if len(o.Alerts) > 0 {
		s.Printf("")
	}
	for i, a := range o.Alerts {
		s.Printf("! %s", cli.Printable(a.Text))
		sharedWithNext := i+1 < len(o.Alerts) && o.Alerts[i+1].Repair == a.Repair
		if a.Repair != "" && !sharedWithNext {
			s.Printf("  %s", cli.Printable(a.Repair))
		}
	}
}

// downState returns the state of a peer that counts as down, given the members that still reach it.
func downState(reachedBy []string, sick []api.SickVolume) string {
	if len(sick) > 0 {
		return "down; " + human.Sickness(sick)
	}
	if len(reachedBy) > 0 {
		return "unreachable"
	}
	return "down"
}

// cells returns the peer's row in the table. With counting, its numbers of pins are unknown. With
// cold, the table has the columns of cold packs.
func (p peerOverview) cells(counting, cold bool) []string {
	name := cmp.Or(p.Name, p.ID)
	role := "-"
	state := "up"
	switch {
	case p.Leader:
		role = "leader"
	case p.Voter != nil && *p.Voter:
		role = "follower"
	case p.Role != "":
		role = p.Role
	case p.Voter != nil:
		role = "learner"
	}
	if p.Error != "" {
		cells := []string{name, role, "-", "-", "-", "-", "-"}
		if cold {
			cells = append(cells, "-", "-")
		}
		return append(cells, downState(p.ReachedBy, p.Sick))
	}
	if p.Waiting != "" {
		state = "up; no vote: " + p.Waiting
	}
	if p.Chosen {
		state += "; leads by command"
	}
	if p.Draining {
		state += "; draining"
	}
	if p.Repaired > 0 {
		state += "; has repaired " + human.Plural(int(p.Repaired), "damaged block")
	}
	pins := []string{"-", "-", "-"}
	if !counting {
		pins = p.pinCells()
	}
	return slices.Concat([]string{name, role, fmt.Sprint(*p.Behind)}, pins, p.spaceCells(cold),
		[]string{state})
}

// pinCells returns the numbers of the peer's pinned, waiting and failing pins.
func (p peerOverview) pinCells() []string {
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
	return []string{strconv.Itoa(pinned), strconv.Itoa(waiting), strconv.Itoa(failing)}
}
