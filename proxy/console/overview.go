package console

import (
	"fmt"
	"net/http"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
)

// overviewData is the input of the template for the overview.
type overviewData struct {
	Verdict  wire.Verdict
	Summary  string
	Problems []problem
	Pins     uint64
	Stored   string // disk space used on all peers
	Free     string
	Left     wire.PinVitals
	Fetching []fetching // some of the copies in progress
	Peers    []peerData
	Asked    string // the name of the peer that shows the page
}

// problem is an alert with buttons for its repair.
type problem struct {
	wire.Alert
	Seen    string // time of the peer's last answer; empty: unknown
	Actions []action
}

// action is a link, or a button that sends a POST request.
type action struct {
	Path, Title string
	Post        bool
}

// peerData is the card of a peer.
type peerData struct {
	wire.PeerOverview
	Role, Zone, Build, MemoryUse, Started string
	Disk                                  diskData
}

// diskData is the disk usage of a peer.
type diskData struct {
	Use, Forecast string
	Bar           bar
}

// bar is a usage bar.
type bar struct {
	Percent int
	Class   string // warn, bad, or empty
}

// barOf returns a usage bar. Its colour warns when little is left.
func barOf(used, all uint64) bar {
	b := bar{Percent: int(100 * float64(used) / float64(max(all, 1)))}
	if used > 0 {
		b.Percent = max(1, b.Percent) // always visible
	}
	switch {
	case b.Percent >= 95:
		b.Class = "bad"
	case b.Percent >= 85:
		b.Class = "warn"
	}
	return b
}

// overview shows the state of the whole cluster.
func (c *Console) overview(w http.ResponseWriter, r *http.Request) error {
	o, err := c.o.Overview.Overview(r.Context())
	if err != nil {
		return err
	}
	d := newOverviewData(o, r)
	if d.Left.Queued+d.Left.Pinning > 0 {
		d.Fetching = c.fetching(r.Context(), o)
	}
	return c.show(w, r, http.StatusOK, "overview", "Overview", d)
}

func newOverviewData(o wire.Overview, r *http.Request) overviewData {
	d := overviewData{Verdict: o.Verdict, Pins: o.Pins, Left: o.Unfinished(), Asked: o.Asked}
	if p, ok := o.Peer(o.Asked); ok {
		d.Asked = p.Label()
	}
	d.Summary = fmt.Sprintf("%d of %s answer. ", o.Answering(), human.Plural(len(o.Peers), "peer"))
	if p, ok := o.Peer(o.Leader); ok {
		d.Summary += p.Label() + " is the leader."
	} else {
		d.Summary += "There is no leader."
	}
	for _, a := range o.Alerts {
		shown := problem{Alert: a, Actions: actionsFor(a.Kind, r)}
		if !a.Since.IsZero() {
			shown.Seen = human.Ago(a.Since, o.At)
		}
		d.Problems = append(d.Problems, shown)
	}
	var used, free uint64
	for _, p := range o.Peers {
		d.Peers = append(d.Peers, newPeerData(o, p))
		used, free = used+p.Disk.Used, free+p.Disk.Free
	}
	d.Stored, d.Free = human.Size(used), human.Size(free)
	return d
}

// actionsFor returns the buttons for a kind of alert that the user may press.
func actionsFor(kind string, r *http.Request) (list []action) {
	add := func(a action, need access.Scopes) {
		if can(r, a.Path, need) {
			list = append(list, a)
		}
	}
	switch kind {
	case wire.AlertPins:
		add(action{Path: pinsRoot + "?state=error", Title: "Show pins"}, access.Read)
		add(action{Path: Root + "retry", Title: "Retry now", Post: true}, access.Pin)
	case wire.AlertDown:
		add(action{Path: adminRoot + "#members", Title: "Members"}, access.Admin)
	case wire.AlertDisk, wire.AlertBlocks:
		add(action{Path: adminRoot + "#upkeep", Title: "Maintenance"}, access.Admin)
	case wire.AlertLeader, wire.AlertBehind:
		add(action{Path: Root + "health", Title: "Connections"}, access.Read)
	}
	return list
}

// retry makes all peers retry their failed pins at once.
func (c *Console) retry(w http.ResponseWriter, r *http.Request) error {
	if err := c.callAPI(r.Context(), http.MethodPost, "/pins/recover", nil, nil); err != nil {
		return err
	}
	return seeOther(w, r, Root)
}

// unknown is the placeholder for a value that a peer has not reported.
const unknown = "–"

func newPeerData(o wire.Overview, p wire.PeerOverview) peerData {
	d := peerData{PeerOverview: p, Zone: p.Tags["zone"], Build: p.Version, MemoryUse: unknown,
		Disk: newDiskData(p.Disk)}
	switch {
	case p.ID == o.Leader:
		d.Role = "leader"
	case !p.Seen.IsZero() && !p.Consensus.Voter:
		d.Role = "no vote yet"
	}
	if p.Memory.Used > 0 {
		d.MemoryUse = human.Size(p.Memory.Used)
		if p.Memory.Limit > 0 {
			d.MemoryUse += " of " + human.Size(p.Memory.Limit)
		}
	}
	if p.Answers() && !p.Started.IsZero() {
		d.Started = human.Span(o.At.Sub(p.Started))
	}
	return d
}

func newDiskData(disk wire.DiskVitals) diskData {
	all := disk.Used + disk.Free
	if all == 0 {
		return diskData{Use: unknown}
	}
	d := diskData{Use: human.Size(disk.Used) + " of " + human.Size(all), Bar: barOf(disk.Used, all)}
	if left := time.Duration(disk.FullIn) * time.Second; left > 0 {
		d.Forecast = "Full in " + inDays(left) + " at the current rate"
	}
	return d
}

// inDays formats the duration of a forecast, which is not exact.
func inDays(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d > 2*365*day:
		return "more than two years"
	case d > 90*day:
		return human.Plural(int(d/(30*day)), "month")
	case d > day:
		return human.Plural(int(d/day), "day")
	}
	return "less than a day"
}
