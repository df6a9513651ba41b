package console

import (
	"cmp"
	"net/http"
	"path"
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/fault"
)

// redirectAfterChange redirects to the page of a path in a file tree, after a change there.
func redirectAfterChange(c *call, t fileTree, p string) error {
	if t.name != nil {
		return redirectToName(c, t.page(p))
	}
	return c.seeOther(t.page(p))
}

// redirectToName redirects to a page of a name, which then offers to undo the latest change.
func redirectToName(c *call, page string) error { return c.redirectDone(withOmitted(c, page), "1") }

// itemChange applies a submitted form to the file or folder at the path p of a file tree. next is
// the path to show afterwards.
type itemChange func(c *call, pl fileTree, p string) (next string, err error)

// changeItem returns a handler that applies a change to the file tree and path of the request.
func (f *treeFinder) changeItem(do itemChange) handler {
	return f.withTree(func(c *call, t fileTree) error {
		p, err := c.path("")
		if err != nil {
			return err
		}
		// Describe the change for the audit log. For a published name, package sites does that.
		if t.name == nil {
			authz.Describe(c.ctx, "files: %s %s", path.Base(c.r.URL.Path),
				path.Join(p, c.form.Get("name")))
		}
		next, err := do(c, t, p)
		if err != nil {
			return err
		}
		return redirectAfterChange(c, t, next)
	})
}

// makeFolder creates a folder in the folder p.
func makeFolder(c *call, t fileTree, p string) (next string, err error) {
	name := c.form.Get("name")
	if err := checkName(name); err != nil {
		return "", err
	}
	if err := t.checkFree(path.Join(p, name)); err != nil {
		return "", err
	}
	return p, t.mkdir(path.Join(p, name))
}

// moveItem renames or moves a file or folder. It never overwrites another one.
func moveItem(c *call, t fileTree, p string) (next string, err error) {
	to, err := moveTarget(p, c.form.Get("to"))
	if err != nil {
		return "", err
	}
	if err := t.checkFree(to); err != nil {
		return "", err
	}
	moved, err := t.stat(p)
	if err != nil {
		return "", err
	}
	return to, t.move(p, to, moved)
}

// moveTarget returns the new path of a moved file or folder. The user's input is a new name, or a
// relative or absolute path. With a trailing slash, the input is the folder to move into.
func moveTarget(p, input string) (string, error) {
	if p == "/" {
		return "", errRoot()
	}
	if input == "" {
		return "", badRequest("the name is empty")
	}
	to := input
	if !strings.HasPrefix(input, "/") {
		to = strings.TrimSuffix(path.Dir(p), "/") + "/" + input
	}
	if strings.HasSuffix(input, "/") {
		to += path.Base(p)
	}
	to, err := cleanPath(to)
	switch {
	case err != nil:
		return "", err
	case to == p:
		return "", badRequest("the new name is the same as the old one")
	case strings.HasPrefix(to, p+"/"):
		return "", badRequest("a folder cannot be moved into itself")
	}
	return to, nil
}

// errRoot is the error for attempts to move, replace or remove the root folder.
func errRoot() error { return badRequest("the root folder cannot be moved, replaced or removed") }

// removeItem removes a file or a folder. In `ipfs files`, removing a folder needs the form field
// "folder".
func removeItem(c *call, t fileTree, p string) (next string, err error) {
	if p == "/" {
		return "", errRoot()
	}
	if err := checkUnchanged(c, t, p); err != nil {
		return "", err
	}
	return path.Dir(p), t.remove(p, c.form.Get("folder") != "")
}

// checkUnchanged returns an error if a path does not exist, or no longer has the content that the
// form was rendered with.
func checkUnchanged(c *call, t fileTree, p string) error {
	now, err := t.stat(p)
	if seen := c.form.Get("seen"); err == nil && seen != "" && seen != now.Hash {
		return errStaleForm(t.nameAt(p))
	}
	return err
}

func errStaleForm(what string) error {
	return fault.Errorf(http.StatusConflict, "%q has changed since you opened the page; reload it, "+
		"and try again", what)
}

// uploadInto adds an upload to the folder p. Entries appear only when they are complete.
func uploadInto(c *call, t fileTree, p string) (next string, err error) {
	c.upload.intoFolder = true
	c.upload.rename = func(name string) (string, error) {
		return storedNameFor(c, name, t.lookupIn(p))
	}
	if !userAgreesToReplace(c) {
		c.upload.onTopLevel = func(name string) error { return t.checkFree(path.Join(p, name)) }
	} else if folder, err := t.stat(p); err != nil || !folder.isFolder() {
		return "", cmp.Or(err, badRequest("%s is not a folder", t.nameAt(p)))
	}
	return p, uploadTo(c, t, p, t.addInto)
}

// replaceItem replaces a file or folder with an upload.
func replaceItem(c *call, t fileTree, p string) (next string, err error) {
	old, err := t.stat(p)
	if err != nil {
		return "", err
	}
	if old.isFolder() && isOneFile(c) {
		return "", badRequest("%q is a folder; choose a folder to replace it, or add the file to it",
			t.nameAt(p))
	}
	return p, uploadTo(c, t, p, t.replace)
}

// uploadTo calls the callback store for an upload to the path p, and describes the upload for the
// audit log. It fails first if p is missing, or has changed since the form was rendered.
func uploadTo(c *call, t fileTree, p string, store func(p string) error) error {
	authz.Describe(c.ctx, "uploaded to %s", path.Join(t.Title, p))
	if t.name != nil {
		if err := c.upload.excludeHiddenFiles(); err != nil {
			return err
		}
	}
	if p != "/" {
		if err := checkUnchanged(c, t, p); err != nil {
			return err
		}
	}
	return store(p)
}
