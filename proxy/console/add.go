package console

import (
	"cmp"
	"context"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/adding"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/pasted"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/pinopts"
)

// Adder stores and pins uploads.
type Adder interface {
	// Add stores the files of a form and calls added for each stored file and folder. The options are
	// those of POST /add in the REST API. A pin without a name gets that of its file or folder.
	Add(ctx context.Context, options url.Values, form *multipart.Reader,
		added func(api.AddedOutput)) error
}

const (
	// maxShown is how many of the added files a page lists.
	maxShown = 100
	// resolveTimeout limits the search for the CID of a path or name.
	resolveTimeout = 20 * time.Second
)

// addData is the input of the template for uploads.
type addData struct {
	CanAdd, CanPin bool
	Options        addOptions
	Copies         []copiesOption
	Halted         string     // why the cluster accepts no content now
	Fault          string     // of the upload
	Stored         int        // stored files and folders
	Roots          []rootData // pinned content, up to maxShown
	More           int        // further roots
	Files          []fileData // stored files and folders, up to maxShown

	folder string // the last top-level folder with stored entries
}

// addOptions are the user's input in the form.
type addOptions struct {
	Name, Project, Expires, Copies, Version string
	Wrap                                    bool
}

// rootData is a pinned file or folder.
type rootData struct {
	Name, CID, Size, Open string
}

// fileData is a stored file or folder.
type fileData struct{ Name, CID string }

// addPage shows the form for uploads.
func (c *Console) addPage(w http.ResponseWriter, r *http.Request) error {
	return c.showAdd(w, r, http.StatusOK, addData{Options: addOptions{Version: "1"}})
}

func (c *Console) showAdd(w http.ResponseWriter, r *http.Request, status int, d addData) error {
	o, err := c.o.Overview.Overview(r.Context())
	if err != nil {
		return err
	}
	if o.Leader == "" {
		d.Halted = sentence(noLeader(o).Error())
	}
	low, high, err := parseCopies(d.Options.Copies)
	if d.Copies = copiesOptions(o); err == nil {
		d.Copies = choose(d.Copies, low, high)
	}
	d.CanAdd, d.CanPin = can(r, Root+"add", access.Add), can(r, pinsRoot, access.Pin)
	return c.show(w, r, status, "add", "Add content", d)
}

// add stores and pins an upload, and shows the result.
func (c *Console) add(w http.ResponseWriter, r *http.Request) error {
	form, err := readUpload(w, r)
	f := form.fields
	d := addData{Options: addOptions{
		Name: f.Get("name"), Project: strings.TrimSpace(f.Get("project")),
		Expires: strings.TrimSpace(f.Get("expires")), Copies: strings.TrimSpace(f.Get("copies")),
		Version: f.Get("version"), Wrap: f.Get("wrap") != "",
	}}
	if !f.Has("copies") { // the form of earlier releases
		d.Options.Copies = strings.TrimSpace(f.Get("replication"))
	}
	var options url.Values
	if err == nil {
		options, err = d.Options.parse(c.o.Pins.Now())
	}
	if err == nil {
		err = c.feedAdder(r.Context(), form, options,
			func(o api.AddedOutput) { d.note(c.o.Gateway, r, o) })
	}
	status := http.StatusOK
	if err != nil {
		status, d.Fault = c.logFailure(r, err), err.Error()
		stopUpload(w)
	}
	return c.showAdd(w, r, status, d)
}

// feedAdder streams the files of a form to the adder.
func (c *Console) feedAdder(ctx context.Context, form *upload, options url.Values,
	added func(api.AddedOutput)) error {
	return form.feed(ctx, func(contentType string, files io.Reader) error {
		_, params, err := mime.ParseMediaType(contentType)
		if err != nil {
			return err
		}
		return c.o.Adder.Add(ctx, options, multipart.NewReader(files, params["boundary"]), added)
	})
}

// parse converts the input to options of the REST API.
func (o addOptions) parse(now time.Time) (url.Values, error) {
	low, high, err := parseCopies(o.Copies)
	if err != nil {
		return nil, err
	}
	if o.Version == "" {
		o.Version = "1"
	}
	if o.Version != "0" && o.Version != "1" {
		return nil, badRequest("the CID version must be 0 or 1, not %q", o.Version)
	}
	end, err := parseExpiry(o.Expires, now)
	if err != nil {
		return nil, err
	}
	q := url.Values{
		"name": {o.Name}, "replication-min": {strconv.Itoa(low)}, "replication-max": {strconv.Itoa(high)},
		"cid-version":         {o.Version},
		"raw-leaves":          {strconv.FormatBool(o.Version == "1")},
		"wrap-with-directory": {strconv.FormatBool(o.Wrap)},
	}
	if o.Project != "" {
		q.Set("meta-"+projectKey, o.Project)
	}
	if !end.IsZero() {
		q.Set("expire-at", end.Format(time.RFC3339))
	}
	return q, nil
}

// note adds a stored file or folder to the result.
func (d *addData) note(g Gateway, r *http.Request, o api.AddedOutput) {
	d.Stored++
	top, _, inFolder := strings.Cut(o.Name, "/")
	if inFolder {
		d.folder = top // a folder comes after its entries
	}
	if d.Options.Wrap && o.Name == "" || !d.Options.Wrap && !inFolder {
		root := rootData{Name: o.Name, CID: o.Cid.String(), Size: human.Size(o.Size)}
		if o.Name == "" {
			root.Name = cmp.Or(d.Options.Name, "Folder with all files")
		}
		root.Open, _ = g.links(r, root.CID, o.Name, o.Name == "" || o.Name == d.folder)
		if len(d.Roots) < maxShown {
			d.Roots = append(d.Roots, root)
		} else {
			d.More++
		}
	}
	if len(d.Files) < maxShown && o.Name != "" {
		d.Files = append(d.Files, fileData{o.Name, o.Cid.String()})
	}
}

// Hidden returns how many stored files and folders the page omits.
func (d addData) Hidden() int { return d.Stored - len(d.Files) }

// pinByCID pins the content of a CID, a path or a link. An existing pin keeps the options that the
// form does not set.
func (c *Console) pinByCID(w http.ResponseWriter, r *http.Request) error {
	wanted, err := pasted.Path(r.PostForm.Get("cid"))
	if err != nil {
		return fault.With(http.StatusBadRequest, err)
	}
	q := url.Values{"name": {r.PostForm.Get("name")}}
	if project := strings.TrimSpace(r.PostForm.Get("project")); project != "" {
		q.Set("meta-"+projectKey, project)
	}
	o, err := pinopts.Parse(q, c.o.Pins.Now())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), resolveTimeout)
	defer cancel()
	pin, err := c.o.Pins.PinPath(adding.With(ctx), wanted.String(), o)
	if err != nil {
		return err
	}
	return done(w, r, pinPath(pin.Cid), "pinned")
}
