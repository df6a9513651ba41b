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

// mfsBackend is the tree of `ipfs files`.
type mfsBackend struct{ c *call }

func (t mfsBackend) stat(p string) (entry, error) {
	var s struct {
		Hash string `json:"Hash"`
		Type string `json:"Type"`
	}
	err := t.c.commands.run(t.c.ctx, "files/stat", url.Values{"arg": {p}}, &s)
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

func (t mfsBackend) mkdir(p string) error {
	return t.c.commands.run(t.c.ctx, "files/mkdir", url.Values{"arg": {p}}, nil)
}

func (t mfsBackend) mv(from, to string) error {
	return t.c.commands.run(t.c.ctx, "files/mv", url.Values{"arg": {from, to}}, nil)
}

func (t mfsBackend) move(from, to string, moved entry) error {
	if err := t.mv(from, to); err != nil {
		return err
	}
	// If the source and target folders have the same name, as in /a/x/f and /b/x/f, kubo copies
	// instead of moving. Remove the source in that case.
	left, err := t.stat(from)
	switch {
	case err != nil && fault.Status(err) != http.StatusNotFound:
		return fmt.Errorf("check that no copy is left at %s: %w", from, err)
	case err == nil && left.Hash == moved.Hash:
		return t.remove(from, true)
	}
	return nil
}

func (t mfsBackend) remove(p string, folder bool) error {
	options := url.Values{"arg": {p}}
	if folder {
		options.Set("recursive", "true")
	}
	return t.c.commands.run(t.c.ctx, "files/rm", options, nil)
}

func (t mfsBackend) addInto(folder string) error {
	if userAgreesToReplace(t.c) {
		return t.replaceIn(folder)
	}
	return t.store(folder)
}

// replaceIn stores an upload in a temporary folder. When the upload is complete, it moves the new
// entries into the given folder, and replaces entries with the same names.
func (t mfsBackend) replaceIn(folder string) error {
	temporary := temporaryIn(folder)
	if err := t.mkdir(temporary); err != nil {
		return err
	}
	if err := t.store(temporary); err != nil {
		return errors.Join(err, t.discard(temporary))
	}
	// Check again, because the entries to replace may have changed during the upload.
	for name := range t.c.upload.topLevel {
		if err := checkFingerprint(t.c, name, mfsTree(t.c).lookupIn(folder)); err != nil {
			return errors.Join(err, t.discard(temporary))
		}
	}
	for name := range t.c.upload.topLevel {
		p := path.Join(folder, name)
		err := t.moveExisting(p, temporaryIn(temporary))
		if err == nil {
			err = t.mv(path.Join(temporary, name), p)
		}
		if err != nil {
			return fmt.Errorf("replace %s; the old and the new content may be in %s: %w", p,
				temporary, err)
		}
	}
	return t.discard(temporary)
}

// moveExisting moves the entry at p, if there is one, to make way for an upload. `ipfs files` has
// no conditional move, so moveExisting checks the entry after the move. If the entry has changed
// since the user agreed to replace it, moveExisting moves it back and fails.
func (t mfsBackend) moveExisting(p, to string) error {
	pl := mfsTree(t.c)
	state, err := pl.lookupIn(path.Dir(p))(path.Base(p))
	if err == nil && state != "" {
		err = t.mv(p, to)
	}
	if err != nil || state == "" {
		return err
	}
	moved := func(string) (string, error) { return pl.lookupIn(path.Dir(to))(path.Base(to)) }
	if err := checkFingerprint(t.c, path.Base(p), moved); err != nil {
		return errors.Join(err, t.mv(to, p))
	}
	return nil
}

func temporaryIn(folder string) string { return path.Join(folder, ".replacing-"+rand.Text()[:8]) }

// discard removes a temporary folder, even if the browser has disconnected.
func (t mfsBackend) discard(temporary string) error {
	return t.c.commands.run(context.WithoutCancel(t.c.ctx), "files/rm",
		url.Values{"arg": {temporary}, "recursive": {"true"}}, nil)
}

func (t mfsBackend) store(folder string) error {
	options := url.Values{"to-files": {strings.TrimSuffix(folder, "/") + "/"}, "pin": {"false"},
		"silent": {"true"}}
	return t.c.streamToCommand("add", options, nil)
}

// replace replaces the file or folder p with the request's upload. It keeps the upload in a
// temporary folder beside p until it is complete.
func (t mfsBackend) replace(p string) error {
	if p == "/" {
		return errRoot()
	}
	temporary := temporaryIn(path.Dir(p))
	name := ""
	onTopLevel := onlyOne()
	t.c.upload.onTopLevel = func(top string) error {
		name = top
		return onTopLevel(top)
	}
	if err := t.mkdir(temporary); err != nil {
		return err
	}
	err := t.store(temporary)
	// Check again, because the old file or folder may have changed during the upload.
	if err == nil {
		err = checkUnchanged(t.c, mfsTree(t.c), p)
	}
	if err == nil {
		err = t.mv(p, temporary+"/.old")
	}
	if err == nil {
		err = t.mv(path.Join(temporary, name), p)
	}
	if _, failed := t.stat(p); failed != nil {
		return errors.Join(err, failed) // keep the temporary folder: it has the old content of p
	}
	return errors.Join(err, t.discard(temporary))
}
