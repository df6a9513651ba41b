package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/underlay/underlay/proxy/fault"
)

// filesTree is the tree of `ipfs files`.
type filesTree struct{ *call }

func (c filesTree) stat(p string) (entry, error) {
	var s struct{ Hash, Type string }
	err := c.runCommand(c.ctx, "files/stat", url.Values{"arg": {p}}, &s)
	// Foreign text of kubo: its errors for missing paths have no code.
	if err != nil && (strings.Contains(err.Error(), "does not exist") ||
		strings.Contains(err.Error(), "not a directory")) {
		err = noSuchPath(p)
	}
	if s.Type == "directory" {
		return entry{Hash: s.Hash, Type: folderType}, err
	}
	return entry{Hash: s.Hash}, err
}

func (c filesTree) mkdir(p string) error {
	return c.runCommand(c.ctx, "files/mkdir", url.Values{"arg": {p}}, nil)
}

func (c filesTree) mv(from, to string) error {
	return c.runCommand(c.ctx, "files/mv", url.Values{"arg": {from, to}}, nil)
}

func (c filesTree) move(from, to string, moved entry) error {
	if err := c.mv(from, to); err != nil {
		return err
	}
	// Between folders of the same name, such as /a/x/f and /b/x/f, kubo copies instead of moving.
	left, err := c.stat(from)
	switch {
	case err != nil && fault.Status(err) != http.StatusNotFound:
		return fmt.Errorf("check that no copy is left at %s: %w", from, err)
	case err == nil && left.Hash == moved.Hash:
		return c.remove(from, true)
	}
	return nil
}

func (c filesTree) remove(p string, folder bool) error {
	options := url.Values{"arg": {p}}
	if folder {
		options.Set("recursive", "true")
	}
	return c.runCommand(c.ctx, "files/rm", options, nil)
}

func (c filesTree) addInto(folder string) error {
	if c.replaces() {
		return c.replaceIn(folder)
	}
	return c.store(folder)
}

// replaceIn stores an upload in a temporary folder. When it is complete, its entries take the place
// of those with the same names.
func (c filesTree) replaceIn(folder string) error {
	temporary := temporaryIn(folder)
	if err := c.mkdir(temporary); err != nil {
		return err
	}
	if err := c.store(temporary); err != nil {
		return errors.Join(err, c.discard(temporary))
	}
	for name := range c.upload.tops { // they may have changed during the upload
		if err := c.checkShown(name, c.filesPlace().stateIn(folder)); err != nil {
			return errors.Join(err, c.discard(temporary))
		}
	}
	for name := range c.upload.tops {
		p := path.Join(folder, name)
		err := c.moveAside(p, temporaryIn(temporary))
		if err == nil {
			err = c.mv(path.Join(temporary, name), p)
		}
		if err != nil {
			return fmt.Errorf("replace %s; the old and the new content may be in %s: %w", p,
				temporary, err)
		}
	}
	return c.discard(temporary)
}

// moveAside moves the entry that an upload replaces, if there is one. Files has no conditional
// change, so it checks the entry afterwards, and moves it back if it has just changed.
func (c filesTree) moveAside(p, to string) error {
	pl := c.filesPlace()
	state, err := pl.stateIn(path.Dir(p))(path.Base(p))
	if err == nil && state != "" {
		err = c.mv(p, to)
	}
	if err != nil || state == "" {
		return err
	}
	moved := func(string) (string, error) { return pl.stateIn(path.Dir(to))(path.Base(to)) }
	if err := c.checkShown(path.Base(p), moved); err != nil {
		return errors.Join(err, c.mv(to, p))
	}
	return nil
}

func temporaryIn(folder string) string { return path.Join(folder, ".replacing-"+rand.Text()[:8]) }

// discard removes a temporary folder, even if the browser has disconnected.
func (c filesTree) discard(temporary string) error {
	return c.runCommand(context.WithoutCancel(c.ctx), "files/rm",
		url.Values{"arg": {temporary}, "recursive": {"true"}}, nil)
}

func (c filesTree) store(folder string) error {
	options := url.Values{"to-files": {strings.TrimSuffix(folder, "/") + "/"}, "pin": {"false"},
		"silent": {"true"}}
	return c.feedCommand("add", options, nil)
}

// swap stores an upload in a temporary folder beside p. When the upload is complete, it replaces
// the old version.
func (c filesTree) swap(p string) error {
	if p == "/" {
		return errRoot()
	}
	temporary := temporaryIn(path.Dir(p))
	name := ""
	onTop := onlyOne()
	c.upload.onTop = func(top string) error {
		name = top
		return onTop(top)
	}
	if err := c.mkdir(temporary); err != nil {
		return err
	}
	err := c.store(temporary)
	if err == nil { // p may have changed during the upload
		err = c.checkUnchanged(c.filesPlace(), p)
	}
	if err == nil {
		err = c.mv(p, temporary+"/.old")
	}
	if err == nil {
		err = c.mv(path.Join(temporary, name), p)
	}
	if _, failed := c.stat(p); failed != nil {
		return errors.Join(err, failed) // the temporary folder still has the old version
	}
	return errors.Join(err, c.discard(temporary))
}
