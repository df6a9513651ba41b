package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipld/go-ipld-prime/datamodel"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

const (
	// maxAddedShown is the number of added files that the result page lists.
	maxAddedShown = 100
	// resolveTimeout limits the time to resolve a path or name to a CID.
	resolveTimeout = 20 * time.Second
)

// addPages is the area of the page Add, where users upload content and choose its audience.
type addPages struct {
	pins      pinStore
	uploader  uploader
	publisher *publisher
	private   privateStore
}

func (pg *addPages) routes() []route {
	page := withOverview(addPage)
	return []route{
		{"GET", addRoot, page},
		{"GET", uploadRoot, withLeader(pg.private.promptReplacePrivate)},
		{"POST", uploadRoot, withUpload(pg.storeFor).orShow(page)},
		{"POST", addRoot, withUpload(onlyFor(forCID, pg.add)).orShow(page)},
		{"POST", namesRoot, withUpload(onlyFor(forAnybody, pg.publisher.publishUpload))},
		{"POST", publishRoot, withForm(pg.publisher.handlePromptAnswer)},
		{"POST", pinsRoot, withForm(pg.pinByCID)},
	}
}

// addData is the input of the template for uploads.
type addData struct {
	Audiences    []audience // the audiences in the main part of the form
	Expert       *audience  // the audience under the form's advanced options, or nil
	Who, Project string     // the selected audience and project, or the defaults
	Action       string
	Lifetimes    []option
	Link         *sharedUpload // the new share link, if the upload has one

	CanPin bool
	Halted string                   // the error text if the cluster has no leader, or else ""
	Stored int                      // the number of stored files and folders
	Roots  []row                    // the first maxAddedShown pinned roots of the upload
	More   int                      // the number of pinned roots beyond those in Roots
	Files  []clusterapi.AddedOutput // the first maxAddedShown stored files and folders

	folder string // the name of the uploaded top-level folder that was seen last
}

// addPage shows the form for uploads.
func addPage(c *call) error { return showAdd(c, addData{}) }

func showAdd(c *call, d addData) error {
	d.CanPin = c.can(pinsRoot, access.Pin) && !c.isTenant()
	d.Audiences, d.Lifetimes, d.Action = audiences(c), lifetimes(), addRoot
	d.Who, d.Project = c.form.Get("who"), cmp.Or(c.field("project"), c.r.URL.Query().Get("project"))
	if d.Project != "" || c.r.Method == http.MethodPost && c.r.URL.Path == addRoot {
		d.Who = cmp.Or(d.Who, forCID)
	}
	if _, err := audienceOf(c, d.Who); err != nil && len(d.Audiences) > 0 {
		d.Who = d.Audiences[0].Value
	}
	if last := len(d.Audiences) - 1; last > 0 {
		d.Action = uploadRoot
		if d.Audiences[last].Value == forCID {
			d.Audiences, d.Expert = d.Audiences[:last], &d.Audiences[last]
		}
	}
	if c.cluster.Leader == "" {
		d.Halted = noLeader(c.cluster).Error()
	}
	return c.show("add", "Add", d)
}

// add stores and pins an upload. The page lists the stored files, even after an error.
func (pg *addPages) add(c *call) error {
	options, err := addOptions(c)
	if err == nil {
		err = c.upload.excludeHiddenFiles()
	}
	if err != nil {
		return err
	}
	var d addData
	c.err = pg.uploader.streamToAdder(c, options, mergeOptions,
		func(o clusterapi.AddedOutput) { d.addStored(c, o) })
	// A failed upload may have pinned some of its content. List only those pins.
	if c.err != nil {
		// Read local state, because the upload may have failed without a leader.
		c.ctx = consensus.WithStale(c.ctx)
		d.More = 0
		d.Roots = slices.DeleteFunc(d.Roots, func(root row) bool {
			cid, err := parseCID(root.CID)
			return err != nil || pg.pins.checkEditable(c, cid) != nil
		})
	}
	return showAdd(c, d)
}

// addOptions converts the form to options of the REST API.
func addOptions(c *call) (url.Values, error) {
	low, high, err := parseCopies(c.field("copies"))
	if err != nil {
		return nil, err
	}
	version := cmp.Or(c.form.Get("version"), "1")
	if version != "0" && version != "1" {
		return nil, badRequest("the CID version must be 0 or 1, not %q", version)
	}
	end, err := parseExpiry(c.field("expires"), c.clock.Now())
	if err != nil {
		return nil, err
	}
	q := nameAndProject(c)
	q.Set("replication-min", strconv.Itoa(low))
	q.Set("replication-max", strconv.Itoa(high))
	q.Set("cid-version", version)
	q.Set("raw-leaves", strconv.FormatBool(version == "1"))
	q.Set("wrap-with-directory", strconv.FormatBool(c.form.Get("wrap") != ""))
	if !end.IsZero() {
		q.Set("expire-at", end.Format(time.RFC3339))
	}
	return q, nil
}

// nameAndProject returns the form fields "name" and "project" as options of a pin.
func nameAndProject(c *call) url.Values {
	q := url.Values{"name": {c.form.Get("name")}}
	if project := c.field("project"); project != "" {
		q.Set("meta-"+projectKey, project)
	}
	return q
}

// addStored adds a stored file or folder to the result of an upload.
func (d *addData) addStored(c *call, o clusterapi.AddedOutput) {
	d.Stored++
	top, _, inFolder := strings.Cut(o.Name, "/")
	if inFolder {
		// Remember the top-level folder's name. The adder reports a folder after its entries, and that
		// report looks like one of a file.
		d.folder = top
	}
	if wrap := c.form.Get("wrap") != ""; wrap && o.Name == "" || !wrap && !inFolder {
		root := row{Name: o.Name, CID: o.Cid.String(), Size: human.Size(o.Size)}
		if o.Name == "" {
			root.Name = cmp.Or(c.form.Get("name"), "Folder with all files")
		}
		root.Open, _ = c.links(root.CID, o.Name, o.Name == "" || o.Name == d.folder)
		if len(d.Roots) < maxAddedShown {
			d.Roots = append(d.Roots, root)
		} else {
			d.More++
		}
	}
	if len(d.Files) < maxAddedShown && o.Name != "" {
		d.Files = append(d.Files, o)
	}
}

// Offers reports whether the page offers an audience, such as forLink.
func (d addData) Offers(who string) bool {
	return d.Expert != nil && d.Expert.Value == who ||
		slices.ContainsFunc(d.Audiences, func(a audience) bool { return a.Value == who })
}

// UnlistedCount returns how many of the upload's stored files and folders the result page does not
// list.
func (d addData) UnlistedCount() int { return d.Stored - len(d.Files) }

// pinByCID pins the content of a CID, a path or a link. An existing pin keeps the options that the
// form does not set.
func (pg *addPages) pinByCID(c *call) error {
	wanted, err := parse.Path(c.form.Get("cid"))
	if err != nil {
		return fault.With(http.StatusBadRequest, err)
	}
	o, err := rest.ParsePinOptions(nameAndProject(c), c.clock.Now())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.ctx, resolveTimeout)
	defer cancel()
	pin, err := pg.pins.PinPath(ctx, pins.Write{Merge: true}, wanted.String(), o)
	if _, ok := errors.AsType[datamodel.ErrWrongKind](err); ok {
		return fault.Errorf(http.StatusNotFound, "%s does not exist: a part of it is not a folder",
			wanted)
	} else if err != nil {
		return err
	}
	return c.redirectDone(pinPath(pin.Cid), "pinned")
}
