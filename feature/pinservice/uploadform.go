package pinservice

import (
	"errors"
	"io"
	"math"
	"mime"
	"mime/multipart"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/gabriel-vasile/mimetype"

	"github.com/underlay/underlay/proxy/upload"
)

const (
	// formOverhead bounds the bytes of a form before its file, and those after it.
	formOverhead = 16 << 10
	// sniffedBytes is the length of the beginning of a file that decides its type.
	sniffedBytes = 4096
)

var errNotOneFile = refuse(http.StatusBadRequest,
	"the body must be a complete form (multipart/form-data) with one file, and no other field")

// formFile reads the only file of a form. It returns io.EOF only at the proper end of the form, and
// never io.ErrUnexpectedEOF, which the chunker would take for the end of the file.
type formFile struct {
	name string
	size uint64 // the bytes read so far

	body  io.LimitedReader
	form  *multipart.Reader
	part  *multipart.Part
	check func(size uint64) error // refuses a size, after each read
	err   error
}

// openFormFile reads the body of a request up to the beginning of its file.
func openFormFile(r *http.Request, check func(size uint64) error) (*formFile, error) {
	kind, parameters, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || kind != "multipart/form-data" {
		return nil, errNotOneFile
	}
	f := &formFile{body: io.LimitedReader{R: r.Body, N: formOverhead}, check: check}
	f.form = multipart.NewReader(&f.body, parameters["boundary"])
	f.part, err = f.form.NextRawPart()
	if err != nil || f.part.FileName() == "" {
		return nil, formError(err)
	}
	name := []rune(f.part.FileName()) // replaces the bytes that are not UTF-8
	f.name = string(name[:min(len(name), maxName)])
	f.body.N = math.MaxInt64
	return f, nil
}

// Read implements io.Reader. It repeats its first error.
func (f *formFile) Read(p []byte) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	n, err := f.part.Read(p)
	f.size += uint64(n)
	switch f.err = f.check(f.size); {
	case errors.Is(err, os.ErrDeadlineExceeded): // the check sees only the cancelled request
		f.err = formError(err)
	case f.err != nil:
		return 0, f.err
	case errors.Is(err, io.EOF):
		f.err = f.readEnd()
	case err != nil:
		f.err = formError(err)
	}
	return n, f.err
}

// readEnd returns io.EOF if the form ends after the file.
func (f *formFile) readEnd() error {
	f.body.N = formOverhead
	if _, err := f.form.NextRawPart(); err != io.EOF { // a wrapped io.EOF means a truncated form
		return formError(err)
	}
	upload.Drain(&f.body)
	return io.EOF
}

// formError returns the refusal of a form whose reading has ended with err, which may be nil.
func formError(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return refuse(http.StatusRequestTimeout, "the upload has paused for too long; send it again")
	}
	return errNotOneFile
}

// checkTypes refuses the types of a link if one of them can match no file.
func checkTypes(types []string) error {
	if types != nil && len(types) == 0 {
		return badField("types", "is empty; leave it out to accept all types")
	}
	wildcards := []string{"application/*", "audio/*", "font/*", "image/*", "text/*", "video/*"}
	for _, kind := range types {
		if !slices.Contains(wildcards, kind) &&
			(strings.Contains(kind, ";") || mimetype.Lookup(kind) == nil) {
			return badField("types", "%q cannot be detected; use a type such as image/jpeg, or one of %s",
				kind, strings.Join(wildcards, ", "))
		}
	}
	return nil
}

// detectType returns the media type of a file from its first bytes, as the gateway detects it. It
// refuses a type that is not allowed. An empty list allows all.
func detectType(start []byte, allowed []string) (string, error) {
	found := mimetype.Detect(start)
	kind, _, _ := strings.Cut(found.String(), ";")
	// Browsers run the scripts in these types, so only their own names allow them.
	runsScripts := kind == "text/html" || kind == "text/xml" || strings.HasSuffix(kind, "+xml")
	allows := func(pattern string) bool {
		if runsScripts {
			return found.Is(pattern)
		}
		if family, wildcard := strings.CutSuffix(pattern, "*"); wildcard {
			return strings.HasPrefix(kind, family)
		}
		return isKindOf(found, pattern)
	}
	if len(allowed) > 0 && !slices.ContainsFunc(allowed, allows) {
		return "", refuse(http.StatusUnsupportedMediaType, "the file is %s, but the link accepts only %s",
			kind, strings.Join(allowed, ", "))
	}
	return kind, nil
}

// isKindOf reports whether a detected type is another type or a special form of it, as text/csv is
// of text/plain. No type counts as a form of application/octet-stream.
func isKindOf(found *mimetype.MIME, other string) bool {
	parent := found.Parent()
	return found.Is(other) || parent != nil && parent.Parent() != nil && isKindOf(parent, other)
}
