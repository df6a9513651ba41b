package console

import (
	"cmp"
	"net/http"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// removalsShown is how many of the latest pin removals the content list offers to undo.
const removalsShown = 5

// listPages is the area Content: the list of names and pins, its search, and its bulk changes.
type listPages struct {
	pins     pinStore
	finder   *pinFinder
	reader   *contentReader
	trees    *treeFinder
	private  privateStore
	sites    Sites
	projects *projectCache
}

func (pg *listPages) routes() []route {
	return []route{
		{"GET", pinsRoot, withOverview(pg.pinsPage)},
		{"POST", pinsRoot + "/selected", withForm(pg.changeSelected)},
		{"POST", pinsRoot + "/undo", withForm(pg.undo)},
	}
}

// pinsData is the input of the template for the list of content.
type pinsData struct {
	pinSearch
	pinList
	Filters         []pinFilter
	Sorts           []option
	Fault           string // why the search is invalid, if it is
	Missing         string // a CID that was searched for but is not pinned
	Done            notice
	Total           uint64 // the number of pins in the unfiltered list; 0 if unknown
	Top             bool   // this is the first page of the unfiltered list
	Private         string // the URL of the user's private files, if there are any
	Mirrors         int    // the number of the user's mirrors
	Names           []nameRow
	Pager           pager // the current page within the list of published names
	Files           []row // the matching files that the search has found inside folders
	Projects        projects
	Removed         []pins.Removal
	Self            string
	First           string // the URL of the list's first page; empty on that page
	CanPin          bool
	OthersRemovable bool // the user can remove the claims of other accounts
}

// Live reports whether the content list reloads itself periodically. A search that must sort its
// matches does not, because that is too expensive.
func (d pinsData) Live() bool { return d.Fault == "" && !d.needsSort() && d.Pager.First <= 1 }

// pinsPage shows the list of content, or the page of a pin if the search text is its CID.
func (pg *listPages) pinsPage(c *call) error {
	search, err := readSearch(c.r.URL.Query())
	if err != nil {
		return err
	}
	d := pinsData{pinSearch: search, Done: noticeOf(c.r)}
	if named, ok := findCID(d.Text); ok && d.After == "" {
		pin, err := pg.pins.findPin(c, named)
		if err == nil {
			return c.seeOther(pin.Path())
		}
		if fault.Status(err) == http.StatusNotFound {
			c.status = http.StatusNotFound
			d.Missing = named.String()
		}
	}
	return pg.showPins(c, d)
}

// showPins renders the content list for the search in d. The caller may also put the result of an
// action in d.
func (pg *listPages) showPins(c *call, d pinsData) (err error) {
	d.Filters = pinFilters()
	d.Sorts = pinSorts()
	if d.Mirror() != "" { // no index has the pieces of one mirror by date
		d.Sort = cmp.Or(d.Sort, byName)
		d.Sorts = slices.DeleteFunc(d.Sorts, func(o option) bool { return o.Value == "" })
	}
	d.Self = d.url()
	d.OthersRemovable = !authz.OwnerOf(c.ctx).Confined
	d.CanPin = c.can(pinsRoot+"/selected", access.Pin) && d.Mirror() == ""
	if d.Missing == "" {
		if err := pg.addResults(c, &d); err != nil {
			return err
		}
	}
	// Only the first page of the unfiltered list shows projects and recent removals. The periodic htmx
	// reloads skip them.
	if d.Top && c.r.Header.Get("HX-Request") == "" {
		d.Projects, err = pg.projects.listProjects(c.ctx)
		if err == nil && d.CanPin {
			d.Removed, err = pg.pins.Removals(consensus.WithStale(c.ctx), removalsShown)
		}
		if err != nil {
			return err
		}
	}
	return c.show("pins", "Content", d)
}

// addResults adds a page of the names, files and pins that the search finds.
func (pg *listPages) addResults(c *call, d *pinsData) error {
	names, versions, err := pg.hideListedElsewhere(c, &d.pinSearch)
	if err != nil {
		return err
	}
	if d.State == "" {
		pg.addNames(c, d, names)
	}
	if d.Top {
		d.Mirrors = len(mirrorCards(c))
		// On an error, the page omits the link to the user's private files.
		if b, _ := pg.private.ownBucket(c); b != nil {
			d.Private = bucketPath(b.Name, "")
		}
	}
	l, err := pg.listPins(c, d.pinSearch)
	if err != nil && fault.Status(err) == http.StatusBadRequest {
		d.Fault = err.Error()
		c.status = http.StatusBadRequest
	} else if err != nil {
		return err
	}
	if !d.HasCriteria() {
		d.Total = pg.finder.countListed(c, versions)
	}
	l.Notes = append(d.Notes, l.Notes...)
	d.pinList = l
	tops := make([]treeEntry, len(d.Rows))
	for i, p := range d.Rows {
		tops[i] = pg.trees.rootOfPin(c, p.Pin.Name, p.Pin.Cid)
		p.Owner = pg.pins.ownerNames(c, p.Pin.Cid)
	}
	for i, shown := range pg.reader.rows(c, tops...) {
		d.Rows[i].row = shown
	}
	if d.After+d.Before != "" {
		d.First = d.pageURL("", "")
	}
	return nil
}

// pinPath returns the path of a pin's page.
func pinPath(c clusterapi.Cid) string { return pinsRoot + "/" + c.String() }
