package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/proxy/access"
)

// pinPages has the pages that show, change and repair one pin.
type pinPages struct {
	pins      pinStore
	reader    *contentReader
	trees     *treeFinder
	items     *treePages // renders the files and folders inside a pin
	uploader  uploader
	publisher *publisher
}

func (pg *pinPages) routes() []route {
	const base = pinsRoot + "/{cid}"
	withPin, withPinForm := pg.pins.withPin, pg.pins.withPinForm
	page := withOverview(withPin(pg.pinPage))
	unpinning := withOverview(withPin(pg.unpinPage))
	return []route{
		{"GET", base, page},
		{"POST", base, withPinForm(pg.changePin).orShow(page)},
		{"GET", base + "/found", announcementsPage},
		{"POST", base + "/replace", withUpload(withPin(pg.replacePin)).orShow(page)},
		{"POST", base + "/mend", withUpload(withPin(pg.uploadMissing)).orShow(page)},
		{"POST", base + "/address", withForm(withPin(pg.addAddress)).orShow(page)},
		{"POST", base + "/name", withPin(pg.publishPin)},
		{"POST", base + "/recover", withPin(pg.recoverPin).orShow(page)},
		{"GET", base + "/unpin", withLeader(withPin(pg.unpinPage))},
		{"POST", base + "/unpin", withPinForm(pg.unpin).orShow(unpinning)},
	}
}

// pinWithRevision is a pin with the revision at which it was read. Forms carry that revision, so
// that they never overwrite a concurrent change.
type pinWithRevision struct {
	clusterapi.Pin
	Revision uint64
}

// Path returns the path of the pin's page.
func (p pinWithRevision) Path() string { return pinPath(p.Cid) }

// Title returns the heading of the pin's page.
func (p pinWithRevision) Title() string { return cmp.Or(p.Name, "Unnamed") }

// IsDataPin reports whether the pin is an ordinary one, rather than part of sharded content.
func (p pinWithRevision) IsDataPin() bool { return p.Type == clusterapi.DataType }

func parseCID(text string) (clusterapi.Cid, error) {
	c, err := clusterapi.DecodeCid(text)
	if err != nil {
		return c, badRequest("%q is not a CID", text)
	}
	return c, nil
}

// pinData is the input of the templates for one pin.
type pinData struct {
	pinWithRevision
	Link, Size string
	Download   string
	NeedsKey   bool // the gateway serves nothing without a key
	Done       notice
	State      pinState
	Owner      string
	Preview    preview
	Names      []fileTree // published names that have this pin as a version
	Holders    []string
	Peers      []pinPeer

	CanPin, CanAdd  bool
	Removable       bool
	OthersRemovable bool  // the user can remove the claims of other accounts
	ReadOnly        error // why the user cannot edit or replace the pin; nil if they can
	Stuck           bool  // no reachable peer has the complete content
	HolderAway      bool  // a holder is unreachable, and may have it
	Public          bool  // the cluster searches the public IPFS network
	Change          pinChange
	Fault           string // the error text of a failed action, if any
}

// OnlyForAll reports whether the user can remove the pin only for all owners.
func (d pinData) OnlyForAll() bool { return d.OthersRemovable && !d.Removable }

// Replaceable reports whether the user can replace the pin with an upload.
func (d pinData) Replaceable() bool {
	return d.CanAdd && d.ReadOnly == nil && !d.OnlyForAll() && d.IsDataPin() && !d.Stuck &&
		d.Mode == clusterapi.PinModeRecursive &&
		len(d.Names) == 0
}

// pinPeer is the state of the pin on one peer.
type pinPeer struct {
	clusterapi.PinInfoShort
	ID      string
	Fetched pinstatus.Progress
	Percent int // the percentage of the content that the peer has fetched; 0 if unknown
}

// pinPage shows a pin, or a path inside it.
func (pg *pinPages) pinPage(c *call, pin pinWithRevision) error {
	if p, err := c.path("/"); err != nil {
		return err
	} else if p != "/" {
		return pg.items.itemPage(c, pg.trees.rootOfPin(c, nameOr(pin.Name, pin.Cid), pin.Cid).tree)
	}
	ctx, cancel := context.WithTimeout(c.ctx, statusTimeout)
	defer cancel()
	found, err := pg.pins.StatusOf(ctx, []clusterapi.Pin{pin.Pin}, clusterapi.TrackerStatusUndefined)
	if err != nil {
		return err
	}
	asked, err := pg.pins.withRequestedCopies(c, pin.Pin)
	if err != nil {
		return err
	}
	about := pg.reader.contents(c.ctx, []clusterapi.Cid{pin.Cid})[pin.Cid]
	d := pinData{pinWithRevision: pin, Size: sizeOf(about), Done: noticeOf(c.r),
		Owner: pg.pins.ownerNames(c, pin.Cid), Change: changeOf(asked, c.form),
		Fault: failureText(c.err), Public: human.IsPublic(c.cluster)}
	d.CanPin = c.can(pin.Path(), access.Pin)
	d.CanAdd = c.can(pin.Path()+"/replace", access.Add|access.Pin)
	d.addStatus(*found[0], about.Bytes)
	// Permissions and the preview load only with the full page, not in its periodic htmx reloads.
	if c.r.Header.Get("HX-Request") == "" {
		d.ReadOnly = pg.pins.checkEditable(c, pin.Cid)
		d.Removable = pg.pins.mayRemove(c, pin.Cid)
		d.OthersRemovable = pg.pins.mayRemoveForAll(c, pin.Cid)
		d.Link, d.Download = c.links(pin.Cid.String(), pin.Name, isFolder(about.Kind))
		d.NeedsKey = c.needsKey()
		at := pg.trees.rootOfPin(c, d.Title(), pin.Cid)
		if !d.Stuck {
			// Use a short timeout, so that a slow preview does not hold up the pin's page.
			d.Preview = pg.reader.previewOf(c, at, pg.reader.rows(c, at)[0], scanTimeout)
		}
		d.Names, err = pg.trees.namesOf(c, pin.Cid)
		if err != nil {
			return err
		}
	}
	return c.show("pin", human.Visible(d.Title()), d)
}

// addStatus adds the pin's state on each peer to the page. The argument size is the content's total
// size, from which it computes each peer's progress.
func (d *pinData) addStatus(s pinstatus.Status, size uint64) {
	summary := s.Summary()
	d.State = pinStateOf(summary)
	d.Stuck = !summary.Sharded && summary.Held() == 0
	d.HolderAway = summary.Away > 0
	for _, id := range clusterapi.PeersToStrings(d.Allocations) {
		d.Holders = append(d.Holders, cmp.Or(s.PeerMap[id].PeerName, id))
	}
	slices.Sort(d.Holders)
	for id, p := range s.PeerMap {
		p.PeerName = cmp.Or(p.PeerName, id)
		d.Peers = append(d.Peers, pinPeer{p, id, s.Progress[id], percent(s.Progress[id].Bytes, size)})
	}
	slices.SortFunc(d.Peers, func(a, b pinPeer) int {
		return cmp.Or(cmp.Compare(a.PeerName, b.PeerName), cmp.Compare(a.ID, b.ID))
	})
}

// percent returns a part as a percentage of a whole, limited to 1 to 99. It returns 0 if either is
// 0.
func percent(part, whole uint64) int {
	if part == 0 || whole == 0 {
		return 0
	}
	return int(max(1, min(99, part*100/whole)))
}

// failureText explains why an action has failed. It is empty without an error.
func failureText(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, errOldPinKept):
		return sentence(err.Error())
	case errors.Is(err, consensus.ErrConflict):
		return "Another user has changed this pin since you opened the page, so your change was not " +
			"saved. Check the current values, and save again."
	case errors.Is(err, consensus.ErrUnknownOutcome):
		return "The cluster did not confirm your change in time, so it may or may not have been saved. " +
			"Reload the page to check."
	}
	return "Nothing was changed: " + errorText(err) + "."
}

// publishPin publishes pinned content under a new name. The pin is kept.
func (pg *pinPages) publishPin(c *call, pin pinWithRevision) error {
	req := api.NameRequest{Cid: pin.Cid.String(), Title: pin.Title()}
	if pg.reader.describe(c.ctx, req.Cid)[req.Cid].Kind == "file" {
		req.File = path.Base(req.Title)
		req.Title = titleOf(req.Title)
	}
	return pg.publisher.createName(c, req)
}

// announcementsData is the input of the template that shows whether a pin can be found in the
// public IPFS network.
type announcementsData struct {
	CID       string
	Announced []string
	Check     *api.Check
}

// announcementsPage shows the announcements of a pin to the public IPFS network. With ?check, it
// also tests whether an outside node can find the pin.
func announcementsPage(c *call) error {
	d := announcementsData{CID: c.r.PathValue("cid")}
	var all []api.Announcement
	err := c.callAPI(http.MethodGet, "/pins/"+url.PathEscape(d.CID)+"/announcements", nil, &all)
	if err == nil && c.r.URL.Query().Has("check") {
		err = c.callAPI(http.MethodGet, "/check?name="+url.QueryEscape(d.CID), nil, &d.Check)
	}
	if err != nil {
		return err
	}
	d.Announced = human.Announcements(all, time.Now())
	return c.show("found", "In the public IPFS network", d)
}
