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

// This file handles uploads whose file names already exist. The page's script first sends the file
// names to the upload's URL with GET, and the response may be a prompt. The script then uploads
// with the user's answer in the field "existing". The field "shown" has fingerprints of the entries
// that the prompt listed, and only entries with these fingerprints are replaced.

// The values of the form field "existing". Without that field, the upload replaces nothing.
const replaceExisting, keepExisting = "replace", "keep"

// shownField is the form field that identifies the entries that the user has agreed to replace. It
// holds results of fingerprintOf, separated by spaces. A form may repeat the field.
const shownField = "shown"

// stateLookup returns the state of a file or folder in the destination of an upload. The state is a
// string that changes whenever the content changes. It is empty if the name does not exist.
type stateLookup func(name string) (string, error)

// fingerprintOf returns a short hash of an entry's name and of its state, which a stateLookup
// returns.
func fingerprintOf(name, state string) string {
	sum := sha256.Sum256([]byte(name + "/" + state))
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

// checkFingerprint returns an error if an entry exists, and has changed since the user agreed to
// replace it.
func checkFingerprint(c *call, name string, look stateLookup) error {
	state, err := look(name)
	if err != nil || state == "" {
		return err
	}
	mark := fingerprintOf(name, state)
	if slices.ContainsFunc(c.form[shownField], func(s string) bool {
		return strings.Contains(s, mark)
	}) {
		return nil
	}
	return errChanged(name)
}

func errChanged(name string) error {
	return fault.Errorf(http.StatusConflict, "%q has changed since you were asked, so it was not "+
		"replaced; look at it, and add yours again", name)
}

// userAgreesToReplace reports whether the user has agreed to replace existing entries.
func userAgreesToReplace(c *call) bool { return c.form.Get("existing") == replaceExisting }

// storedNameFor returns the name under which a file or folder of the upload is stored. If the name
// exists and the user has chosen to keep both, it returns an unused name such as "plan (2).txt".
func storedNameFor(c *call, name string, look stateLookup) (string, error) {
	const most = 1000
	switch answer := c.form.Get("existing"); answer {
	case "":
		return name, nil
	case replaceExisting:
		return name, checkFingerprint(c, name, look)
	case keepExisting:
	default:
		return "", badRequest("existing must be replace or keep, not %q", answer)
	}
	stem := titleOf(name)
	for n, next := 2, name; n <= most; n++ {
		state, err := look(next)
		if err != nil || state == "" && !c.upload.topLevel[next] {
			return next, err
		}
		next = fmt.Sprintf("%s (%d)%s", stem, n, name[len(stem):])
	}
	return "", fault.Errorf(http.StatusConflict, "there are too many copies of %q; rename it", name)
}

// allowUpload tells the page's script that the upload can begin without a prompt.
func allowUpload(c *call) error {
	c.w.Header().Set("Cache-Control", "no-store")
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}

// promptReplace shows a prompt if some names of an upload already exist. The names of folders
// end with a slash. The argument effect is the prompt's text about the consequences of replacing.
func promptReplace(c *call, names []string, look stateLookup, effect string) error {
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
			found, marks = append(found, name), append(marks, fingerprintOf(name, state))
		}
	}
	if len(found) == 0 {
		return allowUpload(c)
	}
	p := prompt{Title: "“" + human.Visible(found[0]) + "” already exists", Text: effect,
		Fields:  url.Values{shownField: marks},
		Answers: []promptButton{{replaceExisting, "Replace", true}, {keepExisting, "Keep both", false}}}
	if len(found) > 1 {
		p.Title = fmt.Sprintf("“%s” and %s already exist", human.Visible(found[0]),
			human.Plural(len(found)-1, "other"))
	}
	return c.show("question", "Replace?", &p)
}

// promptReplaceEntries asks whether an upload should replace entries of a folder.
func promptReplaceEntries(c *call, t fileTree) error {
	p, err := c.path("")
	if err != nil {
		return err
	}
	effect := "Replacing removes the old file, or the whole old folder. It cannot be undone."
	if t.name != nil {
		effect = "Replacing publishes a new version. The earlier version keeps the old content."
	}
	return promptReplace(c, c.r.URL.Query()["name"], t.lookupIn(p), effect)
}

// lookupIn returns the function that looks up the entries of a folder.
func (t fileTree) lookupIn(folder string) stateLookup {
	return func(name string) (string, error) {
		e, err := t.stat(path.Join(folder, name))
		if err != nil && fault.Status(err) == http.StatusNotFound {
			return "", nil
		}
		return e.Hash, err
	}
}
