package console

import (
	"archive/zip"
	"cmp"
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/request"
)

// This file stores private uploads, in a bucket that the console creates for each account.

const (
	// privateTitle is the title that pages show for a bucket of private uploads.
	privateTitle = "Private files"
	// defaultLifetime is how long the link to an upload is valid, unless the user chooses.
	defaultLifetime = "30d"
)

// privateStore stores, shares and searches the private uploads of users.
type privateStore struct {
	buckets *buckets.Store
	shares  *shares.Store
}

// takesUploads reports whether the user may upload from the page of a bucket. Private uploads need
// a sign-in.
func takesUploads(c *call, b *buckets.Bucket) bool {
	return !isAnonymous(c) || !b.IsPersonal()
}

// isOwnPrivateBucket reports whether a bucket is for the user's private uploads.
func isOwnPrivateBucket(c *call, b *buckets.Bucket) bool {
	return b.Account == authz.OwnerOf(c.ctx).Name && b.TakesPersonalFiles()
}

// bucketTitle returns the display name of a bucket.
func bucketTitle(c *call, b *buckets.Bucket) string {
	switch {
	case isOwnPrivateBucket(c, b):
		return privateTitle
	case b.TakesPersonalFiles():
		return privateTitle + " of " + c.Who(b.Account)
	}
	return b.Name
}

// ownBucket returns the bucket with the user's private uploads, or nil if there is none yet.
func (ps privateStore) ownBucket(c *call) (*buckets.Bucket, error) {
	if ps.buckets == nil {
		return nil, nil
	}
	all, _, err := ps.buckets.Readable(c.ctx)
	for _, b := range all {
		if isOwnPrivateBucket(c, b) {
			return b, err
		}
	}
	return nil, err
}

// openOwnFolder returns the root folder of the user's bucket for private uploads. It creates that
// bucket if needed.
func (ps privateStore) openOwnFolder(c *call) (objectFolder, error) {
	b, err := ps.ownBucket(c)
	if err == nil && b == nil {
		name := buckets.NewPersonalName()
		err = ps.buckets.Create(c.ctx, name, buckets.Settings{Kind: buckets.Private})
		if err == nil {
			b, err = ps.buckets.OwnBucket(c.ctx, name)
		}
	}
	if err != nil {
		return objectFolder{}, err
	}
	may, err := b.Permission(c.r)
	return folderOf(c, b, may, ""), err
}

// storeUpload stores an upload in the user's private files.
func (ps privateStore) storeUpload(c *call) error {
	to, err := ps.openOwnFolder(c)
	if err == nil {
		err = to.putUpload()
	}
	if err != nil {
		return err
	}
	return c.redirectDone(bucketPath(to.bucket.Name, ""), "private")
}

// shareUpload stores an upload as one private object, and shows a link to it.
func (ps privateStore) shareUpload(c *call) error {
	lifetime, err := parseLifetime(cmp.Or(c.field("lifetime"), defaultLifetime))
	if err != nil {
		return err
	}
	if err := c.upload.excludeHiddenFiles(); err != nil {
		return err
	}
	to, err := ps.openOwnFolder(c)
	if err != nil {
		return err
	}
	key, err := to.putAsOne()
	if err != nil {
		return err
	}
	link, err := ps.shares.Create(c.ctx, to.bucket, to.may, key, lifetime)
	if err != nil {
		return err
	}
	link.Address = c.Gateway() + link.Address
	c.status = http.StatusCreated
	return showAdd(c, addData{Link: &sharedUpload{link, bucketPath(to.bucket.Name, "")}})
}

// sharedUpload is the new share link of an upload, with the URL of the page that lists and revokes
// the link.
type sharedUpload struct {
	shares.Link
	Page string
}

// archiveName returns the name of the ZIP file for a shared upload. It is derived from the name of
// the upload's first top-level file or folder.
func archiveName(first string, several bool) string {
	if several {
		return titleOf(first) + " and more.zip"
	}
	return first + ".zip"
}

// putAsOne stores an upload as one object for a share link, and returns the object's key. It stores
// a single file unchanged, and anything else as a ZIP file.
func (f objectFolder) putAsOne() (key string, err error) {
	u := f.c.upload
	key, _, _ = strings.Cut(u.firstPath, "/")
	write := u.writeOnlyFile
	if !isOneFile(f.c) {
		key, write = archiveName(key, u.multiRoot), u.writeArchive
	}
	key, err = storedNameFor(f.c, key, f.stateOf)
	if err != nil {
		return "", err
	}
	from, to := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := request.Run(f.c.ctx, func() error { return write(to) })
		_ = to.CloseWithError(err) // closing a pipe never fails
		done <- err
	}()
	err = f.put(key, u.firstPart.Header.Get("Content-Type"), from)
	_ = from.CloseWithError(errConsumerDone) // closing a pipe never fails
	if own := <-done; own != nil && !errors.Is(own, errConsumerDone) {
		return "", own
	}
	return key, err
}

// writeOnlyFile writes the file of an upload, and fails if another one follows.
func (u *upload) writeOnlyFile(w io.Writer) error {
	u.onTopLevel = onlyOne()
	return u.eachFile(func(_ string, file *multipart.Part) error {
		_, err := io.Copy(w, uploadReader{file})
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
			_, err = io.Copy(to, uploadReader{file})
		}
		return err
	})
	if err != nil {
		return err
	}
	return archive.Close()
}

// promptReplacePrivate runs before an upload to the page Add, and shows a prompt if the upload
// would replace private files. It does not check uploads that become published names.
func (ps privateStore) promptReplacePrivate(c *call) error {
	q := c.r.URL.Query()
	names, who := q["name"], q.Get("who")
	b, err := ps.ownBucket(c)
	if err != nil {
		return err
	}
	if b == nil || len(names) == 0 || who != forLink && who != forMe {
		return allowUpload(c)
	}
	if who == forLink && (len(names) > 1 || strings.HasSuffix(names[0], "/")) {
		first := max(0, slices.IndexFunc(names, func(n string) bool { return !website.IsHidden(n) }))
		names = []string{archiveName(strings.TrimSuffix(names[first], "/"), len(names) > 1)}
	}
	may, err := b.Permission(c.r)
	if err != nil {
		return err
	}
	return folderOf(c, b, may, "").promptReplace(names)
}

// searchedObjects is how many private files a search reads.
const searchedObjects = 20_000

// findPrivate returns up to entriesShown of the user's own private files whose paths match.
// complete is false if the search has reached a limit, or a read has failed.
func (ps privateStore) findPrivate(c *call, words matcher) (found []row, complete bool) {
	b, err := ps.ownBucket(c)
	if b == nil {
		return nil, err == nil
	}
	q := buckets.Query{Limit: searchedObjects}
	may, err := b.Permission(c.r)
	if err != nil || may(buckets.AccessRequest{Action: buckets.ListBucket, List: q}) != nil {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(c.ctx, scanTimeout)
	defer cancel()
	page, err := b.List(ctx, q)
	for _, o := range page.Objects {
		folder, name := path.Split(o.Key)
		if name == "" || !words.matches(o.Key) {
			continue
		}
		if len(found) == entriesShown {
			return found, false
		}
		if shown := rowOfObject(c, b, o, folder, may); shown.Link != "" {
			found = append(found, row{Name: name, Size: human.Size(uint64(o.Size)), Kind: shown.Kind,
				Page: bucketPath(b.Name, folder), In: strings.TrimSuffix(privateTitle+"/"+folder, "/"),
				Open: shown.Link, Download: shown.Download})
		}
	}
	return found, err == nil && !page.More
}
