package console

import (
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/fault"
)

// This file handles uploads whose names exist. Before an upload, the script sends the names to the
// same URL with GET. It shows the question that it gets, and uploads with the answer in the field
// "existing".

// The values of that field. Without one, the upload replaces nothing.
const replaceExisting, keepExisting = "replace", "keep"

// hasName reports whether the target of an upload has a file or folder with a name.
type hasName func(name string) (bool, error)

// replaces reports whether the user has agreed to replace existing entries.
func (c *call) replaces() bool { return c.form.Get("existing") == replaceExisting }

// nameFor returns the name under which a file or folder of the upload is stored. If the user keeps
// both, that is a free one such as "plan (2).txt".
func (c *call) nameFor(name string, has hasName) (string, error) {
	const most = 1000
	switch answer := c.form.Get("existing"); answer {
	case "", replaceExisting:
		return name, nil
	case keepExisting:
	default:
		return "", badRequest("existing must be replace or keep, not %q", answer)
	}
	stem := titleOf(name)
	for n, next := 2, name; n <= most; n++ {
		taken, err := has(next)
		if err != nil || !taken && !c.upload.tops[next] {
			return next, err
		}
		next = fmt.Sprintf("%s (%d)%s", stem, n, name[len(stem):])
	}
	return "", fault.Errorf(http.StatusConflict, "there are too many copies of %q; rename it", name)
}

// askNothing lets the upload begin.
func (c *call) askNothing() error {
	c.w.Header().Set("Cache-Control", "no-store")
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}

// askAboutExisting asks what to do if some of the names exist. Those of folders end with a slash.
// effect says what replacing does.
func (c *call) askAboutExisting(names []string, has hasName, effect string) error {
	var found []string
	for _, name := range names {
		name = strings.TrimSuffix(name, "/")
		if err := checkName(name); err != nil {
			return err
		}
		exists, err := has(name)
		if err != nil {
			return err
		}
		if exists {
			found = append(found, name)
		}
	}
	if len(found) == 0 {
		return c.askNothing()
	}
	q := prompt{Title: "“" + human.Visible(found[0]) + "” already exists", Text: effect,
		Answers: []reply{{replaceExisting, "Replace", true}, {keepExisting, "Keep both", false}}}
	if len(found) > 1 {
		q.Title = fmt.Sprintf("“%s” and %s already exist", human.Visible(found[0]),
			human.Plural(len(found)-1, "other"))
	}
	return c.show("question", "Replace?", &q)
}

// askAboutEntries asks whether an upload should replace entries of a folder.
func askAboutEntries(c *call, pl place) error {
	p, err := c.path("")
	if err != nil {
		return err
	}
	effect := "Replacing removes the old file, or the whole old folder. It cannot be undone."
	if pl.name != nil {
		effect = "Replacing publishes a new version. The earlier version keeps the old content."
	}
	return c.askAboutExisting(c.r.URL.Query()["name"], pl.hasIn(p), effect)
}

// hasIn returns the function that looks for entries in a folder.
func (pl place) hasIn(folder string) hasName {
	return func(name string) (bool, error) {
		_, err := pl.stat(path.Join(folder, name))
		if err != nil && fault.Status(err) == http.StatusNotFound {
			return false, nil
		}
		return err == nil, err
	}
}
