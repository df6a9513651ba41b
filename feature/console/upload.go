package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// maxField is the maximum size of a form field.
	maxField = 64 << 10
	// maxFields is how many fields a form can have before its files.
	maxFields = 32
	// emptyFolder is the content type of a part that represents an empty folder.
	emptyFolder = "application/x-directory"
)

// upload is a form with files. The files are streamed, never held in memory.
type upload struct {
	// onTopLevel is called with the name of each top-level file or folder. Its error ends the upload.
	onTopLevel func(name string) error
	// rename returns the name under which a top-level file or folder is stored. It may be nil.
	rename func(name string) (string, error)
	// folder is prepended to the path of each file. It is empty, or ends with a slash.
	folder     string
	public     bool            // others can read the upload, so its hidden files are omitted
	intoFolder bool            // the upload goes into an existing folder
	started    bool            // storing has begun, so some files may be stored even after an error
	omitted    []string        // the first few names of omitted hidden files
	topLevel   map[string]bool // the names of the top-level files and folders that have been read

	parts     *multipart.Reader
	firstPart *multipart.Part // the form part with the upload's first file
	firstPath string          // the path of the first file
	encoded   bool            // the console's script has percent-encoded the file names
	multiRoot bool            // the upload has several top-level files or folders
}

// onlyOne returns a callback for upload.onTopLevel that fails if the upload has more than one
// top-level file or folder.
func onlyOne() func(string) error {
	tops := 0
	return func(string) error {
		tops++
		if tops > 1 {
			return badRequest("choose only one file or one folder")
		}
		return nil
	}
}

// withUpload parses a form up to its first file before it calls handle.
func withUpload(handle handler) handler {
	return func(c *call) error {
		// Allow a response while the upload is still arriving. An error is harmless, because HTTP/2
		// always allows that.
		_ = http.NewResponseController(c.w).EnableFullDuplex()
		c.form = make(url.Values)
		c.upload = &upload{onTopLevel: func(string) error { return nil }, topLevel: make(map[string]bool)}
		if err := c.upload.readFields(c.r, c.form); err != nil {
			return err
		}
		return handle(c)
	}
}

// readFields reads a form up to its first file, and stores the text fields in the given map. The
// files must come last in the form.
func (u *upload) readFields(r *http.Request, fields url.Values) (err error) {
	u.parts, err = r.MultipartReader()
	if err != nil {
		return fault.With(http.StatusBadRequest, err)
	}
	for range maxFields {
		u.firstPart, err = u.parts.NextPart()
		if errors.Is(err, io.EOF) {
			return badRequest("choose a file or a folder first")
		}
		if err != nil {
			return badUpload(err)
		}
		name, isFile, err := u.nameOf(u.firstPart)
		switch {
		case err != nil:
			return err
		case isFile && name != "":
			u.firstPath = name
			return nil
		case !isFile:
			value, err := io.ReadAll(io.LimitReader(u.firstPart, maxField+1))
			if err != nil {
				return badUpload(err)
			}
			if len(value) > maxField || !utf8.Valid(value) {
				return badRequest("%s is too long, or not UTF-8", u.firstPart.FormName())
			}
			fields.Add(u.firstPart.FormName(), string(value))
			u.encoded = fields.Get("encoded") != ""
			u.multiRoot = fields.Get("wrap") != ""
		}
	}
	return badRequest("the form has too many fields")
}

func badUpload(err error) error { return badRequest("read the upload: %w", err) }

// nameOf returns the file path of a form part. isFile is false for a text field. A file input
// without a chosen file has an empty path.
func (u *upload) nameOf(part *multipart.Part) (name string, isFile bool, err error) {
	_, params, err := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
	if err != nil {
		return "", false, badUpload(err)
	}
	name, isFile = params["filename"]
	if !isFile || name == "" {
		return "", isFile, nil
	}
	if u.encoded {
		name, err = url.PathUnescape(name)
		if err != nil {
			return "", true, badUpload(err)
		}
	} else {
		// Browsers percent-encode only quotes and line breaks in file names. They do not encode the
		// percent sign, so a literal "%22" in a name also becomes a quote.
		name = strings.NewReplacer("%22", `"`, "%0D", "\r", "%0A", "\n").Replace(name)
	}
	for part := range strings.SplitSeq(name, "/") {
		if err := checkName(part); err != nil {
			return "", true, fmt.Errorf("%q: %w", name, err)
		}
	}
	return name, true, nil
}

// checkName returns an error if a file or folder cannot have this name.
func checkName(name string) error {
	switch {
	case name == "":
		return badRequest("the name is empty")
	case name == "." || name == "..":
		return badRequest("%q is not a valid name", name)
	case strings.ContainsAny(name, "/\x00") || !utf8.ValidString(name):
		return badRequest("the name %q has a slash or an invalid character", name)
	}
	return nil
}

// errConsumerDone stops the goroutine that reads an upload, after the upload's consumer has
// returned.
var errConsumerDone = errors.New("the consumer of the upload has returned")

// stream passes the upload's files to a callback as a multipart stream, with file names encoded as
// the APIs expect. An error in reading the upload takes precedence over the callback's error.
func (u *upload) stream(ctx context.Context,
	use func(boundary string, form io.Reader) error) error {
	u.started = true
	from, to := io.Pipe()
	form := multipart.NewWriter(to)
	done := make(chan error, 1)
	go func() {
		err := request.Run(ctx, func() error {
			return u.eachFile(func(name string, file *multipart.Part) error {
				return copyFile(form, u.folder+name, file)
			})
		})
		if err == nil {
			err = form.Close()
		}
		done <- err
		_ = to.CloseWithError(err) // closing a pipe never fails
	}()
	err := use(form.Boundary(), from)
	_ = from.CloseWithError(errConsumerDone) // closing a pipe never fails
	if own := <-done; own != nil && !errors.Is(own, errConsumerDone) {
		return own
	}
	return err
}

// eachFile calls f for the files of the upload, and stops at the first error.
func (u *upload) eachFile(f func(name string, file *multipart.Part) error) error {
	last, storedAs := "", ""
	for part := u.firstPart; ; {
		name, _, err := u.nameOf(part)
		if err != nil {
			return err
		}
		top, _, _ := strings.Cut(name, "/")
		if name != "" && !u.omits(name) {
			if top != last {
				last = top
				if storedAs, err = u.beginTopLevel(top); err != nil {
					return err
				}
			}
			if err := f(storedAs+name[len(top):], part); err != nil {
				return err
			}
		}
		part, err = u.parts.NextPart()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return badUpload(err)
		}
	}
}

// beginTopLevel calls the hooks rename and onTopLevel for a top-level file or folder. It returns
// the name under which that file or folder is stored.
func (u *upload) beginTopLevel(top string) (_ string, err error) {
	if u.rename != nil {
		if top, err = u.rename(top); err != nil {
			return "", err
		}
	}
	u.topLevel[top] = true
	return top, u.onTopLevel(top)
}

func isEmptyFolder(file *multipart.Part) bool {
	return file.Header.Get("Content-Type") == emptyFolder
}

func copyFile(form *multipart.Writer, name string, file *multipart.Part) error {
	contentType := "application/octet-stream"
	if isEmptyFolder(file) {
		contentType = emptyFolder
	}
	to, err := form.CreatePart(textproto.MIMEHeader{
		"Content-Disposition": {mime.FormatMediaType("form-data", map[string]string{"name": "file",
			"filename": url.QueryEscape(name)})},
		"Content-Type": {contentType},
	})
	if err != nil {
		return err
	}
	_, err = io.Copy(to, uploadReader{file})
	return err
}

// uploadReader gives read errors of an upload the HTTP status 400, because the client has caused
// them.
type uploadReader struct{ io.Reader }

// Read implements io.Reader.
func (r uploadReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = badUpload(err)
	}
	return n, err
}
