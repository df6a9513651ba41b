package console

import (
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/underlay/underlay/gateway/website"
)

// This file omits hidden files, such as .env, from uploads that other people can read. The next
// page lists the omitted files.

const (
	// omittedField is the form field and URL parameter that carries the names of omitted hidden files.
	omittedField = "left"
	// maxOmittedShown is how many names of omitted hidden files a page shows. Names longer than
	// maxOmittedLength bytes are not shown.
	maxOmittedShown, maxOmittedLength = 5, 24
)

// excludeHiddenFiles makes an upload omit hidden files, and advances it to its first visible file.
// It fails if all files are hidden.
func (u *upload) excludeHiddenFiles() (err error) {
	for u.public = true; u.firstPath == "" || u.omits(u.firstPath); {
		u.firstPart, err = u.parts.NextPart()
		if errors.Is(err, io.EOF) {
			return badRequest("hidden files such as %q are never given to others, and the upload has "+
				"nothing else; to send one, add it for “Only me” and share it from there", u.omitted[0])
		}
		if err != nil {
			return badUpload(err)
		}
		if u.firstPath, _, err = u.nameOf(u.firstPart); err != nil {
			return err
		}
	}
	return nil
}

// omits reports whether a file is omitted from the upload because its path has a hidden
// element, such as .git. It records that element in u.omitted. If the upload is one folder that
// becomes the root of the content, the folder's own name does not count.
func (u *upload) omits(path string) bool {
	parts := strings.Split(path, "/")
	if len(parts) > 1 && !u.multiRoot && !u.intoFolder {
		parts = parts[1:]
	}
	i := slices.IndexFunc(parts, website.IsHidden)
	if !u.public || i < 0 {
		return false
	}
	if len(u.omitted) <= maxOmittedShown && !slices.Contains(u.omitted, parts[i]) {
		u.omitted = append(u.omitted, parts[i])
	}
	return true
}

// withOmitted adds the names of omitted hidden files to a URL, whose page then shows a notice.
func withOmitted(c *call, to string) string {
	if len(omittedNames(c)) == 0 {
		return to
	}
	return withQuery(to, url.Values{omittedField: omittedNames(c)})
}

// omittedNames returns the names of the hidden files that were omitted from this upload. If the
// request answers a prompt, the names come from the prompt's form.
func omittedNames(c *call) []string {
	if c.upload != nil {
		return c.upload.omitted
	}
	return c.form[omittedField]
}

// omission is the notice that lists the hidden files omitted from an upload.
type omission struct {
	Names []string
	More  bool
}

// Omitted returns the notice about the omitted hidden files that the page's URL names, or nil.
func (v view) Omitted() *omission { return omissionOf(v.Query[omittedField]) }

// OmittedNow returns the notice about the hidden files in this request's upload, or nil.
func (v view) OmittedNow() *omission { return omissionOf(omittedNames(v.call)) }

// omissionOf returns the notice for omitted files, or nil if there are none. The names come from a
// URL that anybody can craft, so the notice shows only short dot-file names, never free text.
func omissionOf(all []string) *omission {
	if len(all) == 0 {
		return nil
	}
	names := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return len(name) > maxOmittedLength || !strings.HasPrefix(name, ".") ||
			strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789._-") != ""
	})
	names = names[:min(len(names), maxOmittedShown)]
	return &omission{names, len(names) < len(all)}
}
