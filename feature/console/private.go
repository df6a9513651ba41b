package console

import (
	"archive/zip"
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/internal/request"
)

// This file stores private uploads, in a bucket that the console creates for each account.

const (
	// privatePrefix begins the names of these buckets. A random suffix follows.
	privatePrefix = "private-files-"
	// privateTitle is what the pages call them.
	privateTitle = "Private files"
	// defaultLifetime is how long the link to an upload is valid, unless the user chooses.
	defaultLifetime = "30d"
)

// holdsPrivateFiles reports whether a bucket is for private uploads. One with a policy or another
// document is not, because others may be allowed to read it.
func holdsPrivateFiles(b *buckets.Bucket) bool {
	for _, document := range b.Documents {
		if document != "" {
			return false
		}
	}
	return strings.HasPrefix(b.Name, privatePrefix) && b.IsPrivate()
}

// holdsOwnFiles reports whether a bucket is for the user's private uploads.
func (c *call) holdsOwnFiles(b *buckets.Bucket) bool {
	return b.Account == consensus.OwnerOf(c.ctx).Name && holdsPrivateFiles(b)
}

// bucketTitle returns the name of a bucket for people.
func (c *call) bucketTitle(b *buckets.Bucket) string {
	switch {
	case c.holdsOwnFiles(b):
		return privateTitle
	case holdsPrivateFiles(b):
		return privateTitle + " of " + c.Who(b.Account)
	}
	return b.Name
}

// privateFiles returns the bucket with the user's private uploads, or nil if there is none yet.
func (c *call) privateFiles() (*buckets.Bucket, error) {
	if c.o.Buckets == nil {
		return nil, nil
	}
	all, _, err := c.o.Buckets.Readable(c.ctx)
	if i := slices.IndexFunc(all, c.holdsOwnFiles); i >= 0 {
		return all[i], err
	}
	return nil, err
}

// openPrivateFiles returns the top of that bucket, and creates it if needed.
func (c *call) openPrivateFiles() (objectFolder, error) {
	b, err := c.privateFiles()
	if err == nil && b == nil {
		name := privatePrefix + strings.ToLower(rand.Text()[:6])
		err = c.o.Buckets.Create(c.ctx, name, buckets.Settings{Kind: buckets.Private})
		if err == nil {
			b, err = c.o.Buckets.OwnBucket(c.ctx, name)
		}
	}
	if err != nil {
		return objectFolder{}, err
	}
	may, err := b.Permission(c.r)
	return c.folderOf(b, may, ""), err
}

// keepUpload stores an upload in the user's private files.
func keepUpload(c *call) error {
	to, err := c.openPrivateFiles()
	if err == nil {
		err = to.putUpload()
	}
	if err != nil {
		return err
	}
	return c.done(bucketPath(to.bucket.Name, ""), "private")
}

// shareUpload stores an upload as one private object, and shows a link to it.
func shareUpload(c *call) error {
	lifetime, err := parseLifetime(cmp.Or(c.field("lifetime"), defaultLifetime))
	if err != nil {
		return err
	}
	if err := c.upload.forOthers(); err != nil {
		return err
	}
	to, err := c.openPrivateFiles()
	if err != nil {
		return err
	}
	key, err := to.putAsOne()
	if err != nil {
		return err
	}
	link, err := c.o.Shares.Create(c.ctx, to.bucket, to.may, key, lifetime)
	if err != nil {
		return err
	}
	link.Address = c.Gateway() + link.Address
	c.status = http.StatusCreated
	return c.showAdd(addData{Link: &sharedUpload{link, bucketPath(to.bucket.Name, "")}})
}

// sharedUpload is a new link, with the page that lists and revokes it.
type sharedUpload struct {
	shares.Link
	Page string
}

// archiveName returns the name of the ZIP file for an upload that begins with a file or folder.
func archiveName(first string, several bool) string {
	if several {
		return titleOf(first) + " and more.zip"
	}
	return first + ".zip"
}

// putAsOne stores a single file as it is, and anything else as a ZIP file, because a link leads to
// one object. It returns the key.
func (f objectFolder) putAsOne() (key string, err error) {
	u := f.c.upload
	key, _, _ = strings.Cut(u.first, "/")
	write := u.writeOnlyFile
	if !f.c.isOneFile() {
		key, write = archiveName(key, u.several), u.writeArchive
	}
	key, err = f.c.nameFor(key, f.stateOf)
	if err != nil {
		return "", err
	}
	from, to := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := request.Run(f.c.ctx, func() error { return write(to) })
		_ = to.CloseWithError(err) // never fails
		done <- err
	}()
	err = f.put(key, u.next.Header.Get("Content-Type"), from)
	_ = from.CloseWithError(errUnwanted) // never fails
	if own := <-done; own != nil && !errors.Is(own, errUnwanted) {
		return "", own
	}
	return key, err
}

// writeOnlyFile writes the file of an upload, and fails if another one follows.
func (u *upload) writeOnlyFile(w io.Writer) error {
	u.onTop = onlyOne()
	return u.eachFile(func(_ string, file *multipart.Part) error {
		_, err := io.Copy(w, incoming{file})
		return err
	})
}

// writeArchive writes an upload as a ZIP file without compression, as the gateway does for folders.
func (u *upload) writeArchive(w io.Writer) error {
	archive := zip.NewWriter(w)
	err := u.eachFile(func(name string, file *multipart.Part) error {
		if isEmptyFolder(file) {
			name += "/"
		}
		to, err := archive.CreateHeader(&zip.FileHeader{Name: name, Modified: time.Now()})
		if err == nil && !isEmptyFolder(file) {
			_, err = io.Copy(to, incoming{file})
		}
		return err
	})
	if err != nil {
		return err
	}
	return archive.Close()
}

// askAboutPrivate asks whether an upload to the page Add should replace private files. For a
// published name the question follows the upload.
func askAboutPrivate(c *call) error {
	q := c.r.URL.Query()
	names, who := q["name"], q.Get("who")
	b, err := c.privateFiles()
	if err != nil {
		return err
	}
	if b == nil || len(names) == 0 || who != forLink && who != forMe {
		return c.askNothing()
	}
	if who == forLink && (len(names) > 1 || strings.HasSuffix(names[0], "/")) {
		first := max(0, slices.IndexFunc(names, func(n string) bool { return !website.IsHidden(n) }))
		names = []string{archiveName(strings.TrimSuffix(names[first], "/"), len(names) > 1)}
	}
	may, err := b.Permission(c.r)
	if err != nil {
		return err
	}
	return c.folderOf(b, may, "").ask(names)
}
