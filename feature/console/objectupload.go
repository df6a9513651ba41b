package console

import (
	"cmp"
	"errors"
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
}

// withObjectFolder calls handle with the bucket and the prefix in the URL.
func withObjectFolder(handle func(objectFolder) error) handler {
	return func(c *call) error {
		b, may, err := c.ownBucket()
		if err != nil {
			return err
		}
		return handle(objectFolder{c, b, may, c.r.URL.Query().Get("prefix")})
	}
}

// uploadObjects stores each file of an upload as an object.
func uploadObjects(f objectFolder) error {
	if err := f.putUpload(); err != nil {
		return err
	}
	return f.c.seeOther(bucketPath(f.bucket.Name, f.prefix))
}

func (f objectFolder) putUpload() error {
	f.c.upload.rename = func(top string) (string, error) { return f.c.nameFor(top, f.has) }
	return f.c.upload.eachFile(func(name string, part *multipart.Part) error {
		if isEmptyFolder(part) {
			name += "/"
		}
		return f.put(name, part.Header.Get("Content-Type"), incoming{part})
	})
}

// put stores one object. It replaces another one only if the user has agreed, or the bucket keeps
// versions. A private upload stays encrypted even if the bucket is put on IPFS, and so does the
// upload that replaces it.
func (f objectFolder) put(name, contentType string, content io.Reader) error {
	b, key := f.bucket, f.prefix+name
	if err := f.may(buckets.Act{Action: buckets.PutObject, Key: key}); err != nil {
		return err
	}
	old, err := f.latest(key)
	if err != nil {
		return err
	}
	o := buckets.Object{Key: key, Type: cmp.Or(mime.TypeByExtension(path.Ext(name)), contentType),
		StaysPrivate: holdsPrivateFiles(b) || old.StaysPrivate}
	_, err = b.Put(f.c.ctx, o, buckets.FromReader(content), func(now buckets.Object) error {
		if now.Exists() && !f.c.replaces() && b.Versioning != buckets.Enabled {
			return fault.Errorf(http.StatusConflict, "%q already exists; delete it first", key)
		}
		if now.StaysPrivate && !o.StaysPrivate {
			return outdated(key)
		}
		return nil
	})
	return err
}

// latest returns the latest version of an object, which need not exist.
func (f objectFolder) latest(key string) (buckets.Object, error) {
	o, err := f.bucket.Get(f.c.ctx, key, "")
	if errors.Is(err, buckets.ErrNoKey) {
		return buckets.Object{}, nil
	}
	return o, err
}

// has reports whether there is an object or a folder with a name, as far as the user may list them.
func (f objectFolder) has(name string) (bool, error) {
	q := buckets.Query{Prefix: f.prefix + name + "/", Limit: 1}
	if f.may(buckets.Act{Action: buckets.ListBucket, List: q}) != nil {
		return false, nil
	}
	o, err := f.latest(f.prefix + name)
	if err != nil || o.Exists() {
		return o.Exists(), err
	}
	page, err := f.bucket.List(f.c.ctx, q)
	return len(page.Objects) > 0, err
}

// askAboutObjects asks whether an upload should replace objects.
func askAboutObjects(f objectFolder) error { return f.ask(f.c.r.URL.Query()["name"]) }

func (f objectFolder) ask(names []string) error {
	effect := "Replacing overwrites files with the same names, and ends their share links. "
	if f.bucket.Versioning == buckets.Enabled {
		return f.c.askAboutExisting(names, f.has, effect+"The bucket keeps their earlier versions.")
	}
	return f.c.askAboutExisting(names, f.has, effect+"It cannot be undone.")
}
