package console

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/underlay/underlay/consensus"
)

// changed opens the page of a path after a change. That of a name offers to undo the change.
func (pl place) changed(w http.ResponseWriter, r *http.Request, p string) error {
	to := pl.page(p)
	if pl.name != nil {
		to = withQuery(to, url.Values{"done": {"1"}})
	}
	return seeOther(w, r, to)
}

// change applies the user's input to the entry at a path. next is the path to show afterwards.
type change func(ctx context.Context, pl place, p, input string) (next string, err error)

// changeItem returns a handler for a change whose input is in a field of the form.
func (c *Console) changeItem(field string, do change) handler {
	return withForm(func(w http.ResponseWriter, r *http.Request) error {
		p, err := cleanPath(r.PostForm.Get("path"))
		if err != nil {
			return err
		}
		pl, err := c.placeOf(r)
		if err != nil {
			return err
		}
		input := r.PostForm.Get(field)
		next, err := do(r.Context(), pl, p, input)
		if err != nil {
			return c.refuseForm(w, r, pl, p, formData{What: path.Base(r.URL.Path), Typed: input}, err)
		}
		return pl.changed(w, r, next)
	})
}

// makeFolder creates a folder in the folder p.
func makeFolder(ctx context.Context, pl place, p, name string) (next string, err error) {
	if err := checkName(name); err != nil {
		return "", err
	}
	if err := pl.checkFree(ctx, path.Join(p, name)); err != nil {
		return "", err
	}
	return p, pl.mkdir(ctx, path.Join(p, name))
}

// moveItem renames or moves a file or folder. It never overwrites another one.
func moveItem(ctx context.Context, pl place, p, input string) (next string, err error) {
	to, err := moveTarget(p, input)
	if err != nil {
		return "", err
	}
	if err := pl.checkFree(ctx, to); err != nil {
		return "", err
	}
	moved, err := pl.stat(ctx, p)
	if err != nil {
		return "", err
	}
	return to, pl.move(ctx, p, to, moved)
}

// moveTarget returns the new path of p for some user input: a name, or a relative or absolute path.
// With a slash at its end, the input is the folder to move into.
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

// removeItem removes a file or, if the form says that it is one, a folder with all its entries.
func removeItem(ctx context.Context, pl place, p, folder string) (next string, err error) {
	if p == "/" {
		return "", errRoot()
	}
	if _, err := pl.stat(ctx, p); err != nil {
		return "", err
	}
	return path.Dir(p), pl.remove(ctx, p, folder != "")
}

// uploadItem uploads into a folder, or replaces a file or folder. Entries appear only when they are
// complete.
func (c *Console) uploadItem(w http.ResponseWriter, r *http.Request) error {
	p, err := pathParam(r, "")
	if err != nil {
		return err
	}
	pl, err := c.placeOf(r)
	if err != nil {
		return err
	}
	return c.uploadTo(w, r, pl, p)
}

func (c *Console) uploadTo(w http.ResponseWriter, r *http.Request, pl place, p string) error {
	ctx, failed := r.Context(), formData{What: path.Base(r.URL.Path)}
	consensus.Describe(ctx, "uploaded to %s", path.Join(pl.Title, p))
	form, err := readUpload(w, r)
	if err == nil && p != "/" {
		_, err = pl.stat(ctx, p)
	}
	if err == nil && failed.What == "replace" {
		err = pl.swap(ctx, p, form)
	} else if err == nil {
		form.onTop = func(name string) error { return pl.checkFree(ctx, path.Join(p, name)) }
		failed.Begun, err = pl.name == nil, pl.addInto(ctx, p, form)
	}
	if err != nil {
		stopUpload(w)
		return c.refuseForm(w, r, pl, p, failed, err)
	}
	return pl.changed(w, r, p)
}
