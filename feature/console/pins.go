package console

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// removalsShown is how many of the latest removals the list offers to undo.
const removalsShown = 5

// pinAPI reads and changes the pinset. peer.API implements it and documents the methods.
type pinAPI interface {
	pins.Scanner
	Now() time.Time
	PinRevision(ctx context.Context, c api.Cid) (api.Pin, uint64, error)
	AskedCopies(ctx context.Context, c api.Cid) (low, high int, err error)
	StatusOf(ctx context.Context, pins []api.Pin, filter api.TrackerStatus) (
		[]*pinstatus.Status, error)
	Owners(ctx context.Context, c api.Cid) ([]pinset.Claim, error)
	KindOf(c pinset.Claim) pins.Kind
	MayUnpin(ctx context.Context, c api.Cid) error

	PinPath(ctx context.Context, path string, o api.PinOptions) (api.Pin, error)
	Recover(ctx context.Context, c api.Cid) (api.GlobalPinInfo, error)
	RepinAt(ctx context.Context, c api.Cid, o api.PinOptions, revision uint64) (api.Pin, error)
	Graft(ctx context.Context, root cid.Cid, path string, child cid.Cid) (_ cid.Cid, release func(),
		err error)

	BeginRemoval(ctx context.Context, r pins.Removal) (id string, err error)
	Remove(ctx context.Context, removal string, c api.Cid, revision uint64) error
	Removals(ctx context.Context, limit int) ([]pins.Removal, error)
	UndoRemoval(ctx context.Context, id string) (pins.Removal, error)
}

// pinsData is the input of the template for the list of content.
type pinsData struct {
	pinSearch
	pinList
	Filters  []pinFilter
	Sorts    []option
	Fault    string // of the search
	Missing  string // a CID that was searched for but is not pinned
	Done     notice
	Total    uint64 // pins in the unfiltered list; 0: unknown
	Top      bool   // the first page of the unfiltered list
	Private  string // page of the user's private files, if there are any
	Names    []nameRow
	Pager    pager // of the names
	Files    []row // in folders, found by the search
	Projects projects
	Removed  []pins.Removal
	Self     string
	First    string // URL of the first page, if this is another one
	CanPin   bool
}

// Live reports whether the list reloads itself. Searches are too expensive to reload.
func (d pinsData) Live() bool { return d.Fault == "" && !d.needsSort() && d.Pager.First <= 1 }

// pinsPage shows the list of content, or the page of a pin if the search text is its CID.
func pinsPage(c *call) error {
	d := pinsData{pinSearch: readSearch(c.r.URL.Query()), Done: noticeOf(c.r)}
	if named, ok := findCID(d.Text); ok && d.After == "" {
		pin, err := c.findPin(named)
		if err == nil {
			return c.seeOther(pin.Path())
		}
		if fault.Status(err) == http.StatusNotFound {
			c.status = http.StatusNotFound
			d.Missing = named.String()
		}
	}
	return c.showPins(d)
}

// showPins shows the results of the search in d. d may also have the result of an action.
func (c *call) showPins(d pinsData) (err error) {
	d.Filters = pinFilters()
	d.Sorts = pinSorts()
	d.Self = d.url()
	d.CanPin = c.can(pinsRoot+"/selected", access.Pin)
	if d.Missing == "" {
		if err := c.addResults(&d); err != nil {
			return err
		}
	}
	// Only the first page of the unfiltered list shows projects and removals. They do not reload.
	if d.Top && c.r.Header.Get("HX-Request") == "" {
		d.Projects, err = c.listProjects(c.ctx)
		if err == nil && d.CanPin {
			d.Removed, err = c.o.Pins.Removals(consensus.WithStale(c.ctx), removalsShown)
		}
		if err != nil {
			return err
		}
	}
	return c.show("pins", "Content", d)
}

// addResults adds a page of the names, files and pins that the search finds.
func (c *call) addResults(d *pinsData) error {
	names, versions, err := c.hideListedElsewhere(&d.pinSearch)
	if err != nil {
		return err
	}
	if d.State == "" {
		c.addNames(d, names)
	}
	if d.Top {
		if b, _ := c.privateFiles(); b != nil { // only for a link; Buckets reports the error
			d.Private = bucketPath(b.Name, "")
		}
	}
	l, err := c.listPins(d.pinSearch)
	if err != nil && fault.Status(err) == http.StatusBadRequest {
		d.Fault = err.Error()
		c.status = http.StatusBadRequest
	} else if err != nil {
		return err
	}
	if !d.Searches() {
		d.Total = c.countListed(versions)
	}
	l.Notes = append(d.Notes, l.Notes...)
	d.pinList = l
	tops := make([]located, len(d.Rows))
	for i, p := range d.Rows {
		tops[i] = c.pinTop(p.Pin.Name, p.Pin.Cid)
		p.Owner = c.ownersOf(p.Pin.Cid)
	}
	for i, shown := range c.rows(tops...) {
		d.Rows[i].row = shown
	}
	if d.After+d.Before != "" {
		d.First = d.at("", "")
	}
	return nil
}

// findPin returns the pin of a CID in either version.
func (c *call) findPin(named api.Cid) (pinned, error) {
	pin, revision, err := c.o.Pins.PinRevision(c.ctx, named)
	if other, ok := parse.OtherCIDVersion(named.Cid); ok && errors.Is(err, clusterstate.ErrNotFound) {
		pin, revision, err = c.o.Pins.PinRevision(c.ctx, api.NewCid(other))
	}
	return pinned{pin, revision}, notPinned(named, err)
}

// notPinned replaces state.ErrNotFound with an error that names the CID.
func notPinned(c api.Cid, err error) error {
	if errors.Is(err, clusterstate.ErrNotFound) {
		return fault.With(http.StatusNotFound, errors.New(c.String()+" is not pinned"))
	}
	return err
}

// pinPath returns the path of a pin's page.
func pinPath(c api.Cid) string { return pinsRoot + "/" + c.String() }
