package console

import (
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/underlay/underlay/gateway/website"
)

// This file leaves hidden files out of everything that others get, and tells the user.

const (
	// leftOutField has their names, in forms and in the URL of the next page.
	leftOutField = "left"
	// leftOutShown is how many names a page shows, and leftOutLength their greatest length.
	leftOutShown, leftOutLength = 5, 24
)

// forOthers makes an upload leave out hidden files, and skips those at its beginning. It fails if
// there are no other files.
func (u *upload) forOthers() (err error) {
	for u.public = true; u.first == "" || u.leavesOut(u.first); {
		u.next, err = u.parts.NextPart()
		if errors.Is(err, io.EOF) {
			return badRequest("hidden files such as %q are never given to others, and the upload has "+
				"nothing else; to send one, add it for “Only me” and share it from there", u.left[0])
		}
		if err != nil {
			return unreadable(err)
		}
		if u.first, _, err = u.nameOf(u.next); err != nil {
			return err
		}
	}
	return nil
}

// leavesOut reports whether a file is left out, and records the hidden part of its path. The name
// of a folder that becomes the root does not count.
func (u *upload) leavesOut(path string) bool {
	parts := strings.Split(path, "/")
	if len(parts) > 1 && !u.several && !u.inside {
		parts = parts[1:]
	}
	i := slices.IndexFunc(parts, website.IsHidden)
	if !u.public || i < 0 {
		return false
	}
	if len(u.left) <= leftOutShown && !slices.Contains(u.left, parts[i]) {
		u.left = append(u.left, parts[i])
	}
	return true
}

// withLeftOut adds the names for the notice to the URL of the next page.
func (c *call) withLeftOut(to string) string {
	if len(c.leftOut()) == 0 {
		return to
	}
	return withQuery(to, url.Values{leftOutField: c.leftOut()})
}

// leftOut returns the names that this upload, or the one before a question, has left out.
func (c *call) leftOut() []string {
	if c.upload != nil {
		return c.upload.left
	}
	return c.form[leftOutField]
}

// omission is the notice about hidden files.
type omission struct {
	Names []string
	More  bool
}

// LeftOut returns the notice for the page after an upload, or nil.
func (v view) LeftOut() *omission { return omissionOf(v.Query[leftOutField]) }

// LeftOutNow returns the notice for the upload of this request, or nil.
func (v view) LeftOutNow() *omission { return omissionOf(v.leftOut()) }

// omissionOf returns the notice for some names, or nil. Anybody can craft a link, so it has only
// short names of hidden files, which cannot form a sentence.
func omissionOf(all []string) *omission {
	if len(all) == 0 {
		return nil
	}
	names := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return len(name) > leftOutLength || !strings.HasPrefix(name, ".") ||
			strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789._-") != ""
	})
	names = names[:min(len(names), leftOutShown)]
	return &omission{names, len(names) < len(all)}
}
