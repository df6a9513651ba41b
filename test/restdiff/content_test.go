package restdiff

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/test/apidiff"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// inline returns a CID that contains its content, so every node can pin it at once.
func inline(text string) string { return itest.InlineCID(text) }

// nowhere returns the CID of a block that no node has.
func nowhere(text string) string { return testkit.BlockCID("nobody has " + text) }

type (
	body = apidiff.Content
	part = apidiff.Part
)

// raw is a body with the given content.
func raw(contentType, content string) body { return apidiff.Raw(contentType, content) }

func file(name, content string) part {
	return part{Name: name, ContentType: "application/octet-stream", Body: content}
}
func folder(name string) part {
	return part{Name: name, ContentType: "application/x-directory"}
}

// form is a multipart body.
func form(parts ...part) body { return apidiff.Form(parts...) }

// content is a multipart body with one file.
func content(text string) body { return form(file("file", text)) }

// car is a multipart body with a CAR of raw blocks, which are all roots.
func car(texts ...string) body {
	return form(file("archive.car", string(testkit.TextCAR(texts...))))
}

// contentDir creates a directory with the files that clients add.
func contentDir(t *testing.T) string {
	t.Helper()
	return testkit.TempTree(t, map[string]string{
		"tree/a": "in a tree", "tree/below/b": "deeper in a tree", "tree/.hidden": "hidden",
		"note": "a note", "other": "another note",
		"big":         strings.Repeat("more than one chunk of what is added. ", 10_000),
		"archive.car": string(testkit.TextCAR("in an archive")),
	})
}
