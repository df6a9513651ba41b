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

	"github.com/underlay/underlay/internal/human"
)

const (
	// entriesShown is the maximum number of published names or folder entries on one page.
	entriesShown = 100
	// previewTimeout is how long the preview on itemPage waits for the beginning of a file, or the
	// entries of a folder.
	previewTimeout = time.Minute
	// previewText is how many bytes of a text the preview shows.
	previewText = 1500
)

// treePages has the pages that browse and change file trees: published names, and the tree of `ipfs
// files`.
type treePages struct {
	trees         *treeFinder
	reader        *contentReader
	sites         Sites
	pins          pinStore
	history       nameHistory
	publisher     *publisher
	cannotPublish func(account string) bool
}

func (pg *treePages) routes() []route {
	name := namePath("{name}")
	withTree, changeItem := pg.trees.withTree, pg.trees.changeItem
	item := withOverview(withTree(pg.itemPage))
	all := []route{
		{"GET", filesRoot, withLeader(withTree(pg.itemPage))},
		{"GET", name, item},
		{"POST", name, withForm(withTree(pg.changeName)).orShow(item)},
		{"GET", name + "/domains", withTree(pg.domainsPage)},
	}
	for _, base := range []string{filesRoot, name} {
		all = append(all, []route{
			{"POST", base + "/folder", withForm(changeItem(makeFolder)).orShow(item)},
			{"POST", base + "/move", withForm(changeItem(moveItem)).orShow(item)},
			{"POST", base + "/remove", withForm(changeItem(removeItem)).orShow(item)},
			{"GET", base + "/upload", withLeader(withTree(promptReplaceEntries))},
			{"POST", base + "/upload", withUpload(changeItem(uploadInto)).orShow(item)},
			{"POST", base + "/replace", withUpload(changeItem(replaceItem)).orShow(item)},
		}...)
	}
	return all
}

// itemData is the input of the template for a file or folder of a file tree.
type itemData struct {
	row
	Base, Path   string
	Breadcrumbs  []anchor
	Targets      []anchor // the folders into which the user can move this item
	Preview      preview
	CanChange    bool
	Limits       string    // a text that says why the user cannot make some changes
	Versioned    bool      // the item belongs to a name, so each change publishes a new version
	Published    *nameData // the details of the published name; nil except on its root page
	PartlyStored bool      // an upload has failed, and part of it may be stored
	NeedsKey     bool      // the gateway serves nothing without a key
	Done         *historyLine
}

// preview shows content: an image, the beginning of a text, or a page of a folder.
type preview struct {
	Picture, Text, Fault string
	Folder               bool
	Entries              []row
	pager
}

// itemPage shows the file or folder at the path of the request.
func (pg *treePages) itemPage(c *call, t fileTree) error {
	p, err := c.path("/")
	if err != nil {
		return err
	}
	e, err := t.stat(p)
	// The root page of a name opens even without content, so that the user can manage the name.
	if err != nil && (t.name == nil || p != "/") {
		return err
	}
	at := treeEntry{e, t, p}
	d := itemData{row: pg.reader.rows(c, at)[0], Base: t.Base, Path: p, Breadcrumbs: t.crumbs(p),
		CanChange: t.Base == filesRoot && mayChangeFiles(c), Limits: explainLimits(c, t, p),
		NeedsKey:     c.needsKey(),
		PartlyStored: c.upload != nil && c.upload.started && c.r.URL.Path == filesRoot+"/upload"}
	d.Preview = pg.reader.previewOf(c, at, d.row, previewTimeout)
	if t.name != nil {
		if err := pg.describeName(c, &d, *t.name); err != nil {
			return err
		}
	}
	if d.CanChange && p != "/" {
		d.Targets = pg.reader.moveTargets(c, t, p)
	}
	return c.show("item", human.Visible(d.Name), d)
}

// moveTargets returns the ancestor and sibling folders of a path, as suggested targets of a move.
// It ignores read errors, because the user can also type a target.
func (cr *contentReader) moveTargets(c *call, t fileTree, p string) (folders []anchor) {
	dir := path.Dir(p)
	for up := dir; up != "/"; {
		up = path.Dir(up)
		folders = append(folders, anchor{Title: t.nameAt(up), Path: strings.TrimSuffix(up, "/") + "/"})
	}
	above, _ := t.stat(dir)
	entries, _ := cr.list(c.ctx, above.Hash)
	for _, e := range entries[:min(len(entries), entriesShown)] {
		if to := path.Join(dir, e.Name); e.isFolder() && to != p {
			folders = append(folders, anchor{Title: e.Name, Path: to + "/"})
		}
	}
	return folders
}

// previewOf returns the preview of a file or folder. It reads only content that the cluster has.
func (cr *contentReader) previewOf(c *call, at treeEntry, shown row,
	timeout time.Duration) (p preview) {
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	switch {
	case shown.Picture != "":
		p.Picture = shown.Picture + "?large"
	case shown.Kind == "text", shown.Kind == "table", shown.Kind == "file":
		if text, err := cr.readHead(ctx, at.Hash, previewText); err == nil && isText(text) {
			p.Text = strings.ToValidUTF8(string(text), "")
		}
	case shown.Folder():
		entries, err := cr.list(ctx, at.Hash)
		p.Folder = true
		if err != nil {
			p.Fault = "cannot list this folder: " + err.Error()
		}
		entries, p.pager = pageOf(c.r, entries, at.tree.page(at.path))
		below := make([]treeEntry, len(entries))
		for i, e := range entries {
			below[i] = treeEntry{entry: e}
			if checkName(e.Name) == nil { // an entry with an invalid name gets no page in the console
				below[i] = treeEntry{e, at.tree, path.Join(at.path, e.Name)}
			}
		}
		p.Entries = cr.rows(c, below...)
	}
	return p
}

// pager describes the current page of a long list. First and Last are item numbers, counted from 1.
type pager struct {
	First, Last, Total int
	Previous, Next     string
}

// pageOf returns the part of a list that the URL parameter "page" selects. The argument self is the
// list's URL.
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
	// Truncating the file at previewText bytes may have split a UTF-8 character.
	if len(b) == previewText {
		for n := 0; n < utf8.UTFMax && !utf8.Valid(b); n++ {
			b = b[:len(b)-1]
		}
	}
	return len(b) > 0 && utf8.Valid(b) && strings.IndexFunc(string(b), func(r rune) bool {
		return r < ' ' && r != '\n' && r != '\r' && r != '\t'
	}) < 0
}
