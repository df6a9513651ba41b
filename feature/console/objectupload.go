package console

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"path"

	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/fault"
)

// objectFolder is the part of a bucket below a prefix, as the target of an upload.
type objectFolder struct {
	c      *call
	bucket *buckets.Bucket
	may    buckets.Permission
	prefix string
	// stamps has the write time (Object.Stamp) of each object that stateOf has read, by key. An upload
	// that the user has confirmed replaces only the object versions with these times.
	stamps map[string]int64
}

func folderOf(c *call, b *buckets.Bucket, may buckets.Permission, prefix string) objectFolder {
	return objectFolder{c, b, may, prefix, make(map[string]int64)}
}

// withObjectFolder calls handle with the bucket and the prefix in the URL.
func (pg *bucketPages) withObjectFolder(handle func(objectFolder) error) handler {
	return func(c *call) error {
		b, may, err := pg.ownBucket(c)
		if err != nil {
			return err
		}
		if !takesUploads(c, b) {
			return errNeedsSignIn()
		}
		return handle(folderOf(c, b, may, c.r.URL.Query().Get("prefix")))
	}
}

// uploadObjects stores each file of an upload as an object. It omits hidden files if the bucket is
// published as a website.
func uploadObjects(f objectFolder) error {
	if f.bucket.Site.On {
		f.c.upload.intoFolder = true
		if err := f.c.upload.excludeHiddenFiles(); err != nil {
			return err
		}
	}
	if err := f.putUpload(); err != nil {
		return err
	}
	return f.c.seeOther(withOmitted(f.c, bucketPath(f.bucket.Name, f.prefix)))
}

func (f objectFolder) putUpload() error {
	f.c.upload.rename = func(top string) (string, error) { return storedNameFor(f.c, top, f.stateOf) }
	return f.c.upload.eachFile(func(name string, part *multipart.Part) error {
		if isEmptyFolder(part) {
			name += "/"
		}
		return f.put(name, part.Header.Get("Content-Type"), uploadReader{part})
	})
}

// put stores one object. It replaces an existing object only if the user has agreed, or the bucket
// keeps versions. Private uploads and their replacements stay encrypted, even if the bucket is
// later put on IPFS.
func (f objectFolder) put(name, contentType string, content io.Reader) error {
	b, key := f.bucket, f.prefix+name
	if err := f.may(buckets.AccessRequest{Action: buckets.PutObject, Key: key}); err != nil {
		return err
	}
	old, err := f.latest(key)
	if err != nil {
		return err
	}
	o := buckets.Object{Key: key, Type: cmp.Or(mime.TypeByExtension(path.Ext(name)), contentType),
		StaysPrivate: b.TakesPersonalFiles() || old.StaysPrivate}
	_, err = b.Put(f.c.ctx, o, buckets.FromReader(content), func(current buckets.Object) error {
		if current.Exists() && !userAgreesToReplace(f.c) && b.Versioning != buckets.Enabled {
			return fault.Errorf(http.StatusConflict, "%q already exists; delete it first", key)
		}
		if current.Exists() && userAgreesToReplace(f.c) && current.Stamp != f.stamps[key] {
			return errChanged(key)
		}
		if current.StaysPrivate && !o.StaysPrivate {
			return errStaleForm(key)
		}
		return nil
	})
	return err
}

// latest returns the latest version of an object, or the zero Object if the key does not exist.
func (f objectFolder) latest(key string) (buckets.Object, error) {
	o, err := f.bucket.Get(f.c.ctx, key, "")
	if errors.Is(err, buckets.ErrNoKey) {
		return buckets.Object{}, nil
	}
	return o, err
}

// stateOf implements stateLookup for a bucket's folder. It returns a hash of the keys and write
// times of the object called name and of all objects under name/, or "" if the user may not list
// them. It saves the times in f.stamps, so that f.put can detect later changes.
func (f objectFolder) stateOf(name string) (string, error) {
	q := buckets.Query{Prefix: f.prefix + name + "/", Limit: maxListed}
	if f.may(buckets.AccessRequest{Action: buckets.ListBucket, List: q}) != nil {
		return "", nil
	}
	o, err := f.latest(f.prefix + name)
	if err != nil {
		return "", err
	}
	page, err := f.bucket.List(f.c.ctx, q)
	if o.Exists() {
		o.Key = f.prefix + name
		page.Objects = append(page.Objects, o)
	}
	if err != nil || len(page.Objects) == 0 {
		return "", err
	}
	sum := sha256.New()
	for _, o := range page.Objects {
		f.stamps[o.Key] = o.Stamp
		_, _ = fmt.Fprintf(sum, "%q %d\n", o.Key, o.Stamp) // writes to a hash never fail
	}
	return string(sum.Sum(nil)), nil
}

// promptReplaceObjects asks whether an upload should replace objects.
func promptReplaceObjects(f objectFolder) error {
	return f.promptReplace(f.c.r.URL.Query()["name"])
}

func (f objectFolder) promptReplace(names []string) error {
	effect := "Replacing overwrites files with the same names, and ends their share links. "
	if f.bucket.Versioning == buckets.Enabled {
		return promptReplace(f.c, names, f.stateOf, effect+"The bucket keeps their earlier versions.")
	}
	return promptReplace(f.c, names, f.stateOf, effect+"It cannot be undone.")
}
