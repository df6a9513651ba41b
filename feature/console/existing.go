package console

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/fault"
)

// This file handles uploads whose names exist. Before an upload, the script sends the names to the
// same URL with GET. It shows the question that it gets, and uploads with the answer in the field
// "existing". The field "shown" has marks of the content that the question was about, and only that
// content is replaced.

// The values of that field. Without one, the upload replaces nothing.
const replaceExisting, keepExisting = "replace", "keep"

// shownField has the marks, separated by spaces. A form may have it several times.
const shownField = "shown"

// lookUp returns a text that changes with a file or folder in the target of an upload. It is empty
// if there is none with the name.
type lookUp func(name string) (string, error)

// markOf returns a short text that stands for a name in some state.
func markOf(name, state string) string {
	sum := sha256.Sum256([]byte(name + "/" + state))
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

// checkShown returns an error if a name exists, but not in the state that the user was asked about.
func (c *call) checkShown(name string, look lookUp) error {
	state, err := look(name)
	if err != nil || state == "" {
		return err
	}
	mark := markOf(name, state)
	if slices.ContainsFunc(c.form[shownField], func(s string) bool {
		return strings.Contains(s, mark)
	}) {
		return nil
	}
	return changedMeanwhile(name)
}

func changedMeanwhile(name string) error {
	return fault.Errorf(http.StatusConflict, "%q has changed since you were asked, so it was not "+
		"replaced; look at it, and add yours again", name)
}

// replaces reports whether the user has agreed to replace existing entries.
func (c *call) replaces() bool { return c.form.Get("existing") == replaceExisting }

// nameFor returns the name under which a file or folder of the upload is stored. If the user keeps
// both, that is a free one such as "plan (2).txt".
func (c *call) nameFor(name string, look lookUp) (string, error) {
	const most = 1000
	switch answer := c.form.Get("existing"); answer {
	case "":
		return name, nil
	case replaceExisting:
		return name, c.checkShown(name, look)
	case keepExisting:
	default:
		return "", badRequest("existing must be replace or keep, not %q", answer)
	}
	stem := titleOf(name)
	for n, next := 2, name; n <= most; n++ {
		state, err := look(next)
		if err != nil || state == "" && !c.upload.tops[next] {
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
func (c *call) askAboutExisting(names []string, look lookUp, effect string) error {
	var found, marks []string
	for _, name := range names {
		name = strings.TrimSuffix(name, "/")
		if err := checkName(name); err != nil {
			return err
		}
		state, err := look(name)
		if err != nil {
			return err
		}
		if state != "" {
			found, marks = append(found, name), append(marks, markOf(name, state))
		}
	}
	if len(found) == 0 {
		return c.askNothing()
	}
	q := prompt{Title: "“" + human.Visible(found[0]) + "” already exists", Text: effect,
		Fields:  url.Values{shownField: marks},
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
	return c.askAboutExisting(c.r.URL.Query()["name"], pl.stateIn(p), effect)
}

// stateIn returns the function that looks up the entries of a folder.
func (pl place) stateIn(folder string) lookUp {
	return func(name string) (string, error) {
		e, err := pl.stat(path.Join(folder, name))
		if err != nil && fault.Status(err) == http.StatusNotFound {
			return "", nil
		}
		return e.Hash, err
	}
}
