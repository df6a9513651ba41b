package console

import (
	"context"
	"crypto/rand"
	"errors"
	"net/url"
	"path"
	"strings"
)

// filesTree is the tree of `ipfs files`.
type filesTree struct{ *Console }

func (c filesTree) stat(ctx context.Context, p string) (entry, error) {
	var s struct{ Hash, Type string }
	err := c.queryCommand(ctx, "files/stat", url.Values{"arg": {p}}, &s)
	// Kubo's errors for missing paths differ from others only in their text.
	if err != nil && (strings.Contains(err.Error(), "does not exist") ||
		strings.Contains(err.Error(), "not a directory")) {
		err = noSuchPath(p)
	}
	if s.Type == "directory" {
		return entry{Hash: s.Hash, Type: folderType}, err
	}
	return entry{Hash: s.Hash}, err
}

func (c filesTree) mkdir(ctx context.Context, p string) error {
	_, err := c.runCommand(ctx, "files/mkdir", url.Values{"arg": {p}})
	return err
}

func (c filesTree) move(ctx context.Context, from, to string, moved entry) error {
	if _, err := c.runCommand(ctx, "files/mv", url.Values{"arg": {from, to}}); err != nil {
		return err
	}
	// Between folders of the same name, such as /a/x/f and /b/x/f, kubo copies instead of moving.
	if left, err := c.stat(ctx, from); err == nil && left.Hash == moved.Hash {
		return c.remove(ctx, from, true)
	}
	return nil
}

func (c filesTree) remove(ctx context.Context, p string, folder bool) error {
	options := url.Values{"arg": {p}}
	if folder {
		options.Set("recursive", "true")
	}
	_, err := c.runCommand(ctx, "files/rm", options)
	return err
}

func (c filesTree) addInto(ctx context.Context, folder string, form *upload) error {
	options := url.Values{"to-files": {strings.TrimSuffix(folder, "/") + "/"}, "pin": {"false"},
		"silent": {"true"}}
	_, err := c.feedCommand(ctx, "add", options, form)
	return err
}

// swap stores an upload in a temporary folder beside p. When the upload is complete, it takes the
// place of the old version.
func (c filesTree) swap(ctx context.Context, p string, form *upload) error {
	if p == "/" {
		return errRoot()
	}
	temporary := path.Join(path.Dir(p), ".replacing-"+rand.Text()[:8])
	name, onTop := "", onlyOne()
	form.onTop = func(top string) error {
		name = top
		return onTop(top)
	}
	if err := c.mkdir(ctx, temporary); err != nil {
		return err
	}
	err := c.addInto(ctx, temporary, form)
	for _, step := range [][2]string{{p, temporary + "/.old"}, {path.Join(temporary, name), p}} {
		if err == nil {
			_, err = c.runCommand(ctx, "files/mv", url.Values{"arg": {step[0], step[1]}})
		}
	}
	if _, failed := c.stat(ctx, p); failed != nil {
		return errors.Join(err, failed) // the temporary folder still has the old version
	}
	return errors.Join(err, c.remove(context.WithoutCancel(ctx), temporary, true))
}
