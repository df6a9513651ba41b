package console

import (
	"slices"
	"strings"

	"github.com/underlay/underlay/gateway/website"
)

// This file tells the user which hidden files an upload has left out.

const (
	// leftOutField has their names, in forms and in the URL of the next page.
	leftOutField = "left"
	// leftOutShown is how many names a page shows, and leftOutLength their greatest length.
	leftOutShown, leftOutLength = 5, 24
)

// leaveOut records the hidden part of a path.
func (u *upload) leaveOut(path string) {
	parts := strings.Split(path, "/")
	name := parts[max(0, slices.IndexFunc(parts, website.IsHidden))]
	if len(u.left) <= leftOutShown && !slices.Contains(u.left, name) {
		u.left = append(u.left, name)
	}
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

// LeftOut returns the notice for the page, or nil. Anybody can craft a link, so it has only short
// names of hidden files, which cannot form a sentence.
func (v view) LeftOut() *omission {
	all := v.Query[leftOutField]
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
