package console

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
)

const filesRoot = Root + "files"

// fileTree is a tree of files that the user can browse: a published name, a pin, or the tree of
// `ipfs files`.
type fileTree struct {
	Title, Base string    // Base is the path of the tree's page, and the prefix of its action routes
	name        *api.Name // nil unless the file tree is a published name
	treeBackend
}

// treeFinder builds the file trees of names and pins, with the backends that read and change them.
type treeFinder struct {
	sites     Sites
	pins      pinStore
	reader    *contentReader
	uploader  uploader
	publisher *publisher
}

func mfsTree(c *call) fileTree { return fileTree{"Files", filesRoot, nil, mfsBackend{c}} }

func (f *treeFinder) nameTree(c *call, n api.Name) fileTree {
	return fileTree{n.Called(), namePath(n.IPNS), &n, versionBackend{c, f, n.Current(), n}}
}

// rootOfPin returns the root entry of a pin's content, as a read-only file tree.
func (f *treeFinder) rootOfPin(c *call, title string, cid clusterapi.Cid) treeEntry {
	content := versionBackend{c: c, trees: f, version: api.Version{Cid: cid.String()}}
	return treeEntry{entry{Hash: cid.String()}, fileTree{title, pinPath(cid), nil, content}, "/"}
}

// withTree passes a file tree to a handler: the published name in the request path if there is one,
// and otherwise the tree of `ipfs files`.
func (f *treeFinder) withTree(handle func(*call, fileTree) error) handler {
	return func(c *call) error {
		if c.r.PathValue("name") == "" {
			return handle(c, mfsTree(c))
		}
		n, err := f.sites.Get(c.ctx, c.r.PathValue("name"))
		if err != nil {
			return err
		}
		return handle(c, f.nameTree(c, n))
	}
}

// page returns the URL of the page for a path.
func (t fileTree) page(p string) string {
	if p == "/" {
		return t.Base
	}
	return withQuery(t.Base, url.Values{"path": {p}})
}

// withQuery adds parameters to a URL.
func withQuery(to string, q url.Values) string {
	if strings.Contains(to, "?") {
		return to + "&" + q.Encode()
	}
	return to + "?" + q.Encode()
}

// nameAt returns the name of the file or folder at a path.
func (t fileTree) nameAt(p string) string {
	if p == "/" {
		return t.Title
	}
	return path.Base(p)
}

// crumbs returns the breadcrumb links for a path, beginning with the content list.
func (t fileTree) crumbs(p string) (above []anchor) {
	for p != "/" {
		p = path.Dir(p)
		above = append(above, anchor{Title: t.nameAt(p), Path: t.page(p)})
	}
	above = append(above, anchor{Title: "Content", Path: pinsRoot})
	slices.Reverse(above)
	return above
}

// checkFree returns an error if a path already exists, or if its parent is not a folder.
func (t fileTree) checkFree(p string) error {
	if _, err := t.stat(p); err == nil {
		return fault.Errorf(http.StatusConflict, "%s already exists", p)
	} else if fault.Status(err) != http.StatusNotFound {
		return err
	}
	above, err := t.stat(path.Dir(p))
	if err == nil && !above.isFolder() {
		return badRequest("%s is not a folder", t.nameAt(path.Dir(p)))
	}
	return err
}

func noSuchPath(p string) error {
	return fault.Errorf(http.StatusNotFound, "%s does not exist", p)
}

// path returns the parameter "path" of the form or the URL, or a default.
func (c *call) path(fallback string) (string, error) {
	if err := fault.CheckURL(c.r); err != nil {
		return "", err
	}
	return cleanPath(cmp.Or(c.form.Get("path"), c.r.URL.Query().Get("path"), fallback))
}

// cleanPath rejects paths that are not absolute or not in their shortest form.
func cleanPath(p string) (string, error) {
	if !strings.HasPrefix(p, "/") || path.Clean(p) != p {
		return "", badRequest("%q is not a valid path", p)
	}
	for name := range strings.SplitSeq(p[1:], "/") {
		if err := checkName(name); err != nil && p != "/" {
			return "", err
		}
	}
	return p, nil
}

// namesOf returns the published names that have the given CID among their versions.
func (f *treeFinder) namesOf(c *call, cid clusterapi.Cid) (found []fileTree, err error) {
	all, err := f.sites.List(c.ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range all {
		if slices.ContainsFunc(n.Versions, func(v api.Version) bool { return v.Cid == cid.String() }) {
			found = append(found, f.nameTree(c, n))
		}
	}
	return found, nil
}

// treeBackend reads and changes the entries of a file tree. Paths start with a slash.
type treeBackend interface {
	// stat returns the entry at a path. Its error has the status 404 if nothing is there.
	stat(p string) (entry, error)
	mkdir(p string) error
	move(from, to string, moved entry) error
	remove(p string, folder bool) error
	// addInto stores the request's upload in a folder.
	addInto(folder string) error
	// replace replaces the file or folder p with the request's upload.
	replace(p string) error
}
