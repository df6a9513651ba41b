package console

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/marks"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// entriesShown is how many names, or entries of a folder, a page lists.
	entriesShown = 100
	// previewTimeout is how long a page waits for a text or for the entries of a folder.
	previewTimeout = time.Minute
	// previewText is how many bytes of a text the preview shows.
	previewText = 1500
)

// itemData is the input of the template for a file or folder of a place.
type itemData struct {
	row
	Base, Path string
	Above      []link
	Targets    []link // folders to move it into
	Preview    preview
	CanChange  bool
	Versioned  bool      // each change is a new version of a name
	Published  *nameData // only on the top page of a name
	Form       formData
	Done       *historyLine
}

// formData is a failed form with the user's input.
type formData struct {
	What, Typed, Fault string
	Begun              bool // part of an upload may be stored
}

// preview shows content: an image, the beginning of a text, or a page of a folder.
type preview struct {
	Picture, Text, Fault string
	Folder               bool
	Entries              []row
	pager
}

// item shows a name, the tree of `ipfs files`, or a path below them.
func (c *Console) item(w http.ResponseWriter, r *http.Request) error {
	p, err := pathParam(r, "/")
	if err != nil {
		return err
	}
	ctx, _, err := c.reading(r.Context())
	if err != nil {
		return err
	}
	r = r.WithContext(ctx)
	pl, err := c.placeOf(r)
	if err != nil {
		return err
	}
	return c.showItem(w, r, http.StatusOK, pl, p, formData{})
}

// showItem shows the file or folder at a path, with a failed form if there is one.
func (c *Console) showItem(w http.ResponseWriter, r *http.Request, status int, pl place, p string,
	form formData) error {
	e, err := pl.stat(r.Context(), p)
	if err != nil && (pl.name == nil || p != "/") { // a name needs no content to be managed
		return err
	}
	at := located{e, pl, p}
	d := itemData{row: c.rows(r, at)[0], Base: pl.Base, Path: p, Above: pl.crumbs(p), Form: form,
		CanChange: pl.Base == filesRoot && can(r, filesRoot+"/folder", access.Add|access.Pin)}
	d.Preview = c.previewOf(r, at, d.row)
	if pl.name != nil {
		if err := c.describeName(r, &d, *pl.name); err != nil {
			return err
		}
	}
	if d.CanChange && p != "/" {
		d.Targets = c.targets(r.Context(), pl, p)
	}
	return c.show(w, r, status, "item", marks.Show(d.Name), d)
}

// refuseForm shows a form again with its error. If the page itself fails, the error of the form is
// the more useful one.
func (c *Console) refuseForm(w http.ResponseWriter, r *http.Request, pl place, p string,
	form formData, err error) error {
	form.Fault = err.Error()
	if failed := c.showItem(w, r, fault.Status(err), pl, p, form); failed != nil {
		return err
	}
	c.logFailure(r, err)
	return nil
}

// targets returns the folders above and beside a path. Without them, the user can type a path.
func (c *Console) targets(ctx context.Context, pl place, p string) (folders []link) {
	dir := path.Dir(p)
	for up := dir; up != "/"; {
		up = path.Dir(up)
		folders = append(folders, link{Title: pl.called(up), Path: strings.TrimSuffix(up, "/") + "/"})
	}
	above, _ := pl.stat(ctx, dir)
	entries, _ := c.list(ctx, above.Hash)
	for _, e := range entries[:min(len(entries), entriesShown)] {
		if to := path.Join(dir, e.Name); e.isFolder() && to != p {
			folders = append(folders, link{Title: e.Name, Path: to + "/"})
		}
	}
	return folders
}

// previewOf returns a preview. It reads only content that the cluster has.
func (c *Console) previewOf(r *http.Request, at located, shown row) (p preview) {
	ctx, cancel := context.WithTimeout(r.Context(), previewTimeout)
	defer cancel()
	switch {
	case shown.Picture != "":
		p.Picture = shown.Picture + "?large"
	case shown.Kind == "text", shown.Kind == "table", shown.Kind == "file":
		if text, err := c.content(ctx, at.Hash, previewText); err == nil && isText(text) {
			p.Text = strings.ToValidUTF8(string(text), "")
		}
	case shown.Folder():
		entries, err := c.list(ctx, at.Hash)
		if p.Folder = true; err != nil {
			p.Fault = "cannot list this folder: " + err.Error()
		}
		entries, p.pager = pageOf(r, entries, at.place.page(at.path))
		below := make([]located, len(entries))
		for i, e := range entries {
			below[i] = located{entry: e}
			if checkName(e.Name) == nil { // no path leads to other names
				below[i] = located{e, at.place, path.Join(at.path, e.Name)}
			}
		}
		p.Entries = c.rows(r, below...)
	}
	return p
}

// pager leads through a long list. First and Last count from 1.
type pager struct {
	First, Last, Total int
	Previous, Next     string
}

// pageOf returns the part of a list that the parameter "page" selects. self is the list's URL.
func pageOf[T any](r *http.Request, all []T, self string) ([]T, pager) {
	page, _ := strconv.Atoi(r.URL.Query().Get("page"))
	page = max(1, min(page, (len(all)+entriesShown-1)/entriesShown))
	p := pager{First: (page-1)*entriesShown + 1, Last: min(page*entriesShown, len(all)),
		Total: len(all)}
	if page > 1 {
		p.Previous = withQuery(self, url.Values{"page": {strconv.Itoa(page - 1)}})
	}
	if p.Last < p.Total {
		p.Next = withQuery(self, url.Values{"page": {strconv.Itoa(page + 1)}})
	}
	return all[p.First-1 : p.Last], p
}

// isText reports whether the beginning of a file is readable text.
func isText(b []byte) bool {
	if len(b) == previewText { // the limit may split a character
		for n := 0; n < utf8.UTFMax && !utf8.Valid(b); n++ {
			b = b[:len(b)-1]
		}
	}
	return len(b) > 0 && utf8.Valid(b) && strings.IndexFunc(string(b), func(r rune) bool {
		return r < ' ' && r != '\n' && r != '\r' && r != '\t'
	}) < 0
}
