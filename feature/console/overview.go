package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
)

// overviewPages is the area Overview, the console's first page.
type overviewPages struct {
	pins   pinStore
	finder *pinFinder
}

func (pg *overviewPages) routes() []route {
	return []route{
		{"GET", Root + "{$}", withOverview(pg.overviewPage)},
		{"POST", Root + "retry", retryAll},
	}
}

// overviewData is the input of the template for the overview.
type overviewData struct {
	Used     uint64              // disk space on all peers but the edges
	Actions  map[string][]action // the buttons for each kind of alert
	Moved    bar                 // the progress of the transfers between members
	Fetching []fetchedPin        // some of the pins that peers are fetching
	Backup   string              // the line about backups
	Mirrors  []mirrorCard
}

// action is a link or button beside an alert of the overview. A button sends a POST request.
type action struct {
	Path, Title string
	Post        bool
	need        access.Scopes
	alerts      []string
}

// diskData is the disk usage of a peer.
type diskData struct {
	Use, Forecast string
	Bar           bar
}

// bar is a usage bar.
type bar struct {
	Percent int
	Class   string // the bar's CSS class: "warn", "bad" or empty
}

// barOf returns a usage bar. It has a warning colour from 85 % usage.
func barOf(used, all uint64) bar {
	b := bar{Percent: int(100 * float64(used) / float64(max(all, 1)))}
	if used > 0 {
		b.Percent = max(1, b.Percent) // any usage at all shows as a visible bar
	}
	switch {
	case b.Percent >= 95:
		b.Class = "bad"
	case b.Percent >= 85:
		b.Class = "warn"
	}
	return b
}

// overviewPage shows the state of the whole cluster.
func (pg *overviewPages) overviewPage(c *call) error {
	// A credential that no leader has confirmed may be revoked, so the page then names no content.
	confirmed := !accounts.IdentityOf(c.ctx).Stale
	d := overviewData{Actions: make(map[string][]action)}
	if confirmed {
		d.Backup, d.Mirrors = backupLine(c.cluster), mirrorCards(c)
	} else {
		c.cluster.Alerts = alertsOfOutage(c.cluster.Alerts)
	}
	for _, p := range c.cluster.Peers {
		if !p.Edge {
			d.Used += p.Disk.Used
		}
	}
	if t := c.cluster.Transfers; t != nil {
		// Take only the percentage from barOf, because a progress bar needs no warning colour.
		d.Moved = bar{Percent: barOf(t.Copied, t.Copied+t.Bytes).Percent}
	}
	for _, a := range actions() {
		for _, kind := range a.alerts {
			if confirmed && c.can(a.Path, a.need) {
				d.Actions[kind] = append(d.Actions[kind], a)
			}
		}
	}
	if left := c.cluster.Unfinished(); confirmed && left.Queued+left.Pinning > 0 {
		d.Fetching = pg.copiesInProgress(c)
	}
	return c.show("overview", "Overview", d)
}

// alertsOfOutage returns the alerts that can explain why the cluster has no leader.
func alertsOfOutage(all []api.Alert) []api.Alert {
	kinds := []string{api.AlertLeader, api.AlertDown, api.AlertSick, api.AlertDisk, api.AlertLinks}
	return slices.DeleteFunc(slices.Clone(all),
		func(a api.Alert) bool { return !slices.Contains(kinds, a.Kind) })
}

// actions lists the links and buttons that the overview shows beside alerts.
func actions() []action {
	return []action{
		{pinsRoot + "?state=error", "Show pins", false, access.Read, []string{api.AlertPins}},
		{Root + "retry", "Retry now", true, access.Pin, []string{api.AlertPins}},
		{adminRoot + "#members", "Members", false, access.Admin,
			[]string{api.AlertDown, api.AlertDrain}},
		{adminRoot + "#upkeep", "Maintenance", false, access.Admin,
			[]string{api.AlertDisk, api.AlertBlocks}},
		{Root + "health", "Connections", false, access.Read,
			[]string{api.AlertLeader, api.AlertBehind}},
	}
}

// retryAll makes all peers retry their failed pins immediately.
func retryAll(c *call) error {
	if err := c.callAPI(http.MethodPost, "/pins/recover", nil, nil); err != nil {
		return err
	}
	return c.seeOther(Root)
}

// unknownValue is the placeholder for a value that a peer has not reported.
const unknownValue = "–"

func newDiskData(disk api.DiskVitals) diskData {
	all := disk.Used + disk.Free
	if all == 0 {
		return diskData{Use: unknownValue}
	}
	d := diskData{Use: human.Size(disk.Used) + " of " + human.Size(all), Bar: barOf(disk.Used, all)}
	if left := time.Duration(disk.FullIn) * time.Second; left > 0 {
		d.Forecast = "Full in " + inDays(left) + " at the current rate"
	}
	return d
}

// inDays formats the time until a disk is full, roughly: in days or months.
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

// fetchingShown is the maximum length of the overview's list of pins being fetched.
const fetchingShown = 5

// fetchedPin is a pin that some peers are fetching.
type fetchedPin struct {
	Path, Name string
	Peers      []fetcher
}

// fetcher is the progress of one peer that fetches a pin.
type fetcher struct{ Name, Progress string }

// copiesInProgress returns some of the pins that peers are fetching or will fetch next. After an
// error the list is shorter or empty; the overview still shows the total number of such pins.
func (pg *overviewPages) copiesInProgress(c *call) (list []fetchedPin) {
	ctx, cancel := context.WithTimeout(consensus.WithStale(c.ctx), statusTimeout)
	defer cancel()
	var listed []clusterapi.Pin
	for _, filter := range []clusterapi.TrackerStatus{clusterapi.TrackerStatusPinning,
		clusterapi.TrackerStatusPinQueued} {
		q := pins.Query{Limit: fetchingShown - len(listed), Keep: func(p clusterapi.Pin) bool {
			return !slices.Contains(cidsOf(listed), p.Cid)
		}}
		from := pg.finder.scannerFor(c, filter, &q, new([]string))
		if q.Limit > 0 {
			more, _, _ := pins.CollectMatches(ctx, from, q)
			listed = append(listed, more...)
		}
	}
	found, err := pg.pins.StatusOf(ctx, listed,
		clusterapi.TrackerStatusPinning|clusterapi.TrackerStatusPinQueued)
	if err != nil {
		return nil
	}
	for i, pin := range listed {
		f := fetchedPin{Path: pinPath(pin.Cid), Name: cmp.Or(pin.Name, pin.Cid.String())}
		if found[i] == nil {
			continue
		}
		for _, p := range c.cluster.Peers {
			switch found[i].PeerMap[p.ID].Status {
			case clusterapi.TrackerStatusPinning:
				f.Peers = append(f.Peers, fetcher{p.Label(), human.Size(found[i].Progress[p.ID].Bytes)})
			case clusterapi.TrackerStatusPinQueued:
				f.Peers = append(f.Peers, fetcher{p.Label(), "waiting"})
			}
		}
		if len(f.Peers) > 0 {
			list = append(list, f)
		}
	}
	return list
}
