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

func (b mfsBackend) stat(p string) (entry, error) {
	var s struct {
		Hash string `json:"Hash"`
		Type string `json:"Type"`
	}
	err := b.c.commands.run(b.c.ctx, "files/stat", url.Values{"arg": {p}}, &s)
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

func (b mfsBackend) mkdir(p string) error {
	return b.c.commands.run(b.c.ctx, "files/mkdir", url.Values{"arg": {p}}, nil)
}

func (b mfsBackend) mv(from, to string) error {
	return b.c.commands.run(b.c.ctx, "files/mv", url.Values{"arg": {from, to}}, nil)
}

func (b mfsBackend) move(from, to string, moved entry) error {
	if err := b.mv(from, to); err != nil {
		return err
	}
	// If the source and target folders have the same name, as in /a/x/f and /b/x/f, kubo copies
	// instead of moving. Remove the source in that case.
	left, err := b.stat(from)
	switch {
	case err != nil && fault.Status(err) != http.StatusNotFound:
		return fmt.Errorf("check that no copy is left at %s: %w", from, err)
	case err == nil && left.Hash == moved.Hash:
		return b.remove(from, true)
	}
	return nil
}

func (b mfsBackend) remove(p string, folder bool) error {
	options := url.Values{"arg": {p}}
	if folder {
		options.Set("recursive", "true")
	}
	return b.c.commands.run(b.c.ctx, "files/rm", options, nil)
}

func (b mfsBackend) addInto(folder string) error {
	if userAgreesToReplace(b.c) {
		return b.replaceIn(folder)
	}
	return b.store(folder)
}

// replaceIn stores an upload in a temporary folder. When the upload is complete, it moves the new
// entries into the given folder, and replaces entries with the same names.
func (b mfsBackend) replaceIn(folder string) error {
	temporary := temporaryIn(folder)
	if err := b.mkdir(temporary); err != nil {
		return err
	}
	if err := b.store(temporary); err != nil {
		return errors.Join(err, b.discard(temporary))
	}
	// Check again, because the entries to replace may have changed during the upload.
	for name := range b.c.upload.topLevel {
		if err := checkFingerprint(b.c, name, mfsTree(b.c).lookupIn(folder)); err != nil {
			return errors.Join(err, b.discard(temporary))
		}
	}
	for name := range b.c.upload.topLevel {
		p := path.Join(folder, name)
		err := b.moveExisting(p, temporaryIn(temporary))
		if err == nil {
			err = b.mv(path.Join(temporary, name), p)
		}
		if err != nil {
			return fmt.Errorf("replace %s; the old and the new content may be in %s: %w", p,
				temporary, err)
		}
	}
	return b.discard(temporary)
}

// moveExisting moves the entry at p, if there is one, to make way for an upload. `ipfs files` has
// no conditional move, so moveExisting checks the entry after the move. If the entry has changed
// since the user agreed to replace it, moveExisting moves it back and fails.
func (b mfsBackend) moveExisting(p, to string) error {
	pl := mfsTree(b.c)
	state, err := pl.lookupIn(path.Dir(p))(path.Base(p))
	if err == nil && state != "" {
		err = b.mv(p, to)
	}
	if err != nil || state == "" {
		return err
	}
	moved := func(string) (string, error) { return pl.lookupIn(path.Dir(to))(path.Base(to)) }
	if err := checkFingerprint(b.c, path.Base(p), moved); err != nil {
		return errors.Join(err, b.mv(to, p))
	}
	return nil
}

func temporaryIn(folder string) string { return path.Join(folder, ".replacing-"+rand.Text()[:8]) }

// discard removes a temporary folder, even if the browser has disconnected.
func (b mfsBackend) discard(temporary string) error {
	return b.c.commands.run(context.WithoutCancel(b.c.ctx), "files/rm",
		url.Values{"arg": {temporary}, "recursive": {"true"}}, nil)
}

func (b mfsBackend) store(folder string) error {
	options := url.Values{"to-files": {strings.TrimSuffix(folder, "/") + "/"}, "pin": {"false"},
		"silent": {"true"}}
	return b.c.streamToCommand("add", options, nil)
}

// replace replaces the file or folder p with the request's upload. It keeps the upload in a
// temporary folder beside p until it is complete.
func (b mfsBackend) replace(p string) error {
	if p == "/" {
		return errRoot()
	}
	temporary := temporaryIn(path.Dir(p))
	name := ""
	onTopLevel := onlyOne()
	b.c.upload.onTopLevel = func(top string) error {
		name = top
		return onTopLevel(top)
	}
	if err := b.mkdir(temporary); err != nil {
		return err
	}
	err := b.store(temporary)
	// Check again, because the old file or folder may have changed during the upload.
	if err == nil {
		err = checkUnchanged(b.c, mfsTree(b.c), p)
	}
	if err == nil {
		err = b.mv(p, temporary+"/.old")
	}
	if err == nil {
		err = b.mv(path.Join(temporary, name), p)
	}
	if _, failed := b.stat(p); failed != nil {
		return errors.Join(err, failed) // keep the temporary folder: it has the old content of p
	}
	return errors.Join(err, b.discard(temporary))
}
