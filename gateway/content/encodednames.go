package content

import (
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Exports of WordPress store the page /café/ in a folder named caf%c3%a9. A published name serves
// such files and folders under their decoded names too.

var (
	percentEscape = regexp.MustCompile(`%[0-9A-F]{2}`)
	// Programs differ in the punctuation that they escape.
	alwaysEscaped = regexp.MustCompile(`[^!-~]+`)
)

// encodedForms returns the names under which an export may have stored a name.
func encodedForms(name string) (forms []string) {
	escaped := url.PathEscape(name)
	if escaped == name {
		return nil
	}
	for _, upper := range []string{alwaysEscaped.ReplaceAllStringFunc(name, url.PathEscape), escaped} {
		lower := percentEscape.ReplaceAllStringFunc(upper, strings.ToLower)
		for _, form := range []string{lower, upper} {
			if form != name && !slices.Contains(forms, form) {
				forms = append(forms, form)
			}
		}
	}
	return forms
}

// walkStored is walk, but under a published name it tries the encoded forms of a missing name. The
// result has the names as they are stored.
func (cr *contentRequest) walkStored(subpath []string) (resolvedPath, error) {
	for {
		p, err := cr.walk(subpath)
		missing := cr.depthOf(p)
		if !errors.Is(err, errNoLink) || !cr.isPublished() || missing < 0 || p.inBlock {
			return p, err
		}
		forms := encodedForms(subpath[missing])
		var failed error
		found := slices.IndexFunc(forms, func(form string) bool {
			_, failed = cr.step(p.cid(), []string{form})
			return !errors.Is(failed, errNoLink)
		})
		if found < 0 {
			return p, err
		}
		if failed != nil {
			return p, failed
		}
		subpath = slices.Clone(subpath)
		subpath[missing] = forms[found]
	}
}

// depthOf returns the number of names below the root that a walk has found.
func (cr *contentRequest) depthOf(p resolvedPath) int { return len(p.roots) - len(cr.root) + 1 }

// decodedPath joins the decoded forms of stored names, each after a slash.
func decodedPath(subpath []string) string {
	var path strings.Builder
	for _, name := range subpath {
		if decoded, err := url.PathUnescape(name); err == nil && !strings.Contains(decoded, "/") {
			name = decoded
		}
		path.WriteString("/" + name)
	}
	return path.String()
}
