package console

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/go-cid"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/pasted"
	"github.com/underlay/underlay/internal/pinstatus"
	"github.com/underlay/underlay/internal/removal"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/contents"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/pinquery"
	"github.com/underlay/underlay/proxy/unfinished"
)

// Pins reads and changes the pinset. peer.API implements it and documents the methods.
type Pins interface {
	pinquery.Source
	Now() time.Time
	PinRevision(ctx context.Context, c api.Cid) (api.Pin, uint64, error)
	StatusOf(ctx context.Context, pins []api.Pin, filter api.TrackerStatus) (
		[]*pinstatus.Status, error)
	Claims(ctx context.Context, c api.Cid) ([]consensus.Claim, error)

	PinPath(ctx context.Context, path string, o api.PinOptions) (api.Pin, error)
	Recover(ctx context.Context, c api.Cid) (api.GlobalPinInfo, error)
	RepinAt(ctx context.Context, c api.Cid, o api.PinOptions, revision uint64) (api.Pin, error)
	Graft(ctx context.Context, root cid.Cid, path string, child cid.Cid) (_ cid.Cid, release func(),
		err error)

	BeginRemoval(ctx context.Context, title string, pins int) (id string, err error)
	Remove(ctx context.Context, removal string, c api.Cid, revision uint64) error
	Removals(ctx context.Context, limit int) ([]removal.Removal, error)
	UndoRemoval(ctx context.Context, id string) (pins int, err error)
}

// Contents describes pinned content.
type Contents interface {
	Look(ctx context.Context, cids []api.Cid) map[api.Cid]contents.About
}

// Unfinished lists the pins that some peer still has to fetch or remove.
type Unfinished interface {
	List(ctx context.Context, q unfinished.Query) (unfinished.List, error)
}

// pinsData is the input of the template for the list of content.
type pinsData struct {
	pinSearch
	Filters        []pinFilter
	Sorts          []pinSort
	Fault          string // of the search
	Missing        string // a CID that was searched for but is not pinned
	Done           notice
	Stale          bool   // without a leader, the list may be out of date
	Total          uint64 // pins in the pinset
	Left           wire.PinVitals
	Found          int // matches of the search; 0: unknown
	Notes          []string
	Top            bool // the first page of the unfiltered list
	Names          []nameRow
	Pager          pager // of the names
	Files          []row // in folders, found by the search
	Rows           []pinRow
	Projects       projects
	Removed        []removalData
	Self           string
	First          string // URL of the first page, if this is another one
	Earlier, Later string

	CanPin, CanAdd bool
	Copies         []copiesOption
}

// Live reports whether the list reloads itself. Searches do not, because they cost too much.
func (d pinsData) Live() bool { return d.Fault == "" && !d.needsSort() && d.Pager.First <= 1 }

// pinRow is a row of the list.
type pinRow struct {
	row
	Changed, ChangedAt string
	Project, Owner     string
	State              pinState
}

// reading returns the overview and the context for the reads of a page. Without a leader, these
// reads return the last known state of this peer.
func (c *Console) reading(ctx context.Context) (context.Context, wire.Overview, error) {
	o, err := c.o.Overview.Overview(ctx)
	if err == nil && o.Leader == "" {
		ctx = consensus.WithStale(ctx)
	}
	return ctx, o, err
}

// pinList shows the list of content, or the page of a pin if the search text is its CID.
func (c *Console) pinList(w http.ResponseWriter, r *http.Request) error {
	s := readSearch(r.URL.Query())
	ctx, o, err := c.reading(r.Context())
	if err != nil {
		return err
	}
	if named, err := findCID(s.Text); err == nil && s.After == "" {
		pin, _, err := c.findPin(ctx, named)
		if err == nil {
			return seeOther(w, r, pinPath(pin.Cid))
		}
		if fault.Status(err) == http.StatusNotFound {
			return c.showPins(w, r, http.StatusNotFound, pinsData{pinSearch: s, Missing: named.String()}, o)
		}
	}
	return c.showPins(w, r, http.StatusOK, pinsData{pinSearch: s}, o)
}

// showPins shows the results of the search in d. d may also have the result of an action.
func (c *Console) showPins(w http.ResponseWriter, r *http.Request, status int, d pinsData,
	o wire.Overview) error {
	ctx := r.Context()
	if o.Leader == "" {
		ctx = consensus.WithStale(ctx)
	}
	d.Filters, d.Sorts, d.Self, d.Copies = pinFilters(), pinSorts(), d.url(), copiesOptions(o)
	d.Stale, d.Total, d.Left = o.Leader == "", o.Pins, o.Unfinished()
	d.pinned = o.Pins
	d.CanPin, d.CanAdd = can(r, pinsRoot+"/selected", access.Pin), can(r, Root+"add", access.Add)
	if d.Done.Text == "" {
		d.Done = noticeOf(r)
	}
	if r = r.WithContext(ctx); d.Missing == "" && d.State == "" {
		if err := c.addNames(r, &d); err != nil {
			return err
		}
	}
	if d.Missing == "" {
		l, err := c.listPins(ctx, d.pinSearch)
		if err != nil && fault.Status(err) != http.StatusBadRequest {
			return err
		}
		if err != nil {
			d.Fault, status = err.Error(), http.StatusBadRequest
		}
		c.fill(r, &d, l)
	}
	// Only the first page of the unfiltered list shows projects and removals. They do not reload.
	if d.Top && r.Header.Get("HX-Request") == "" {
		var err error
		if d.Projects, err = c.projects.get(ctx); err != nil {
			return err
		}
		if d.CanPin {
			if d.Removed, err = c.removals(ctx); err != nil {
				return err
			}
		}
	}
	return c.show(w, r, status, "pins", "Content", d)
}

// findPin returns the pin of a CID in either version, and its revision.
func (c *Console) findPin(ctx context.Context, named api.Cid) (api.Pin, uint64, error) {
	pin, revision, err := c.o.Pins.PinRevision(ctx, named)
	if other, ok := pasted.OtherVersion(named.Cid); ok && errors.Is(err, clusterstate.ErrNotFound) {
		pin, revision, err = c.o.Pins.PinRevision(ctx, api.NewCid(other))
	}
	return pin, revision, notPinned(named, err)
}

// notPinned replaces state.ErrNotFound with an error that names the CID.
func notPinned(c api.Cid, err error) error {
	if errors.Is(err, clusterstate.ErrNotFound) {
		return fault.With(http.StatusNotFound, errors.New(c.String()+" is not pinned"))
	}
	return err
}

// fill adds a page of pins to the template's input.
func (c *Console) fill(r *http.Request, d *pinsData, l pinList) {
	now, tops := c.o.Pins.Now(), make([]located, len(l.pins))
	for i, p := range l.pins {
		tops[i] = located{entry{Hash: p.Cid.String()}, c.pinPlace(p.Name, p.Cid.String()), "/"}
	}
	for i, shown := range c.rows(r, tops...) {
		p := l.pins[i]
		row := pinRow{row: shown, State: p.State, Changed: human.Ago(p.Timestamp, now),
			Project: p.Metadata[projectKey], Owner: c.ownersOf(r.Context(), p.Cid)}
		if !p.Timestamp.IsZero() {
			row.ChangedAt = p.Timestamp.UTC().Format(time.DateTime + " UTC")
		}
		d.Rows = append(d.Rows, row)
	}
	d.Notes, d.Found, d.Earlier, d.Later = append(d.Notes, l.notes...), l.found, l.earlier, l.later
	if d.After+d.Before != "" {
		d.First = d.at("", "")
	}
}

// ownersOf names the accounts that own claims on a pin. It omits the cluster itself.
func (c *Console) ownersOf(ctx context.Context, pinned api.Cid) string {
	claims, err := c.o.Pins.Claims(consensus.WithStale(ctx), pinned)
	if err != nil {
		return "" // the pin has just been removed
	}
	var names []string
	for _, claim := range claims {
		if account := consensus.AccountOf(claim); account != "" && isOwnClaim(claim) {
			names = append(names, c.who(account))
		}
	}
	return strings.Join(names, ", ")
}

// pinPath returns the path of a pin's page.
func pinPath(c api.Cid) string { return pinsRoot + "/" + c.String() }
