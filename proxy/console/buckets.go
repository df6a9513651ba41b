package console

import (
	"cmp"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
)

const (
	bucketsRoot = Root + "buckets"
	// objectsShown is the number of objects and folders on a page.
	objectsShown = 100
)

func (c *Console) bucketRoutes() []route {
	return []route{
		{"GET", bucketsRoot, c.withLeader(c.bucketList)},
		{"POST", bucketsRoot, withForm(c.createBucket)},
		{"GET", bucketsRoot + "/{bucket}", c.withLeader(c.bucketPage)},
		{"POST", bucketsRoot + "/{bucket}", withForm(c.changeBucket)},
		{"POST", bucketsRoot + "/{bucket}/upload", c.uploadObjects},
	}
}

// bucketsData is the input of the template for the list of buckets, and for a folder of one.
type bucketsData struct {
	CanChange bool
	Rows      []objectRow

	Bucket        *buckets.Bucket // nil in the list
	Prefix        string
	Above         []link
	Website, Next string
}

// objectRow is a bucket or folder, which has a Page, or an object.
type objectRow struct{ Name, Note, Page, Key, Link, Download string }

func bucketPath(name, prefix string) string {
	return withQuery(bucketsRoot+"/"+name, url.Values{"prefix": {prefix}})
}

func (c *Console) bucketList(w http.ResponseWriter, r *http.Request) error {
	all, err := c.o.Buckets.List(r.Context())
	if err != nil {
		return err
	}
	d := bucketsData{CanChange: can(r, bucketsRoot, access.Add|access.Pin)}
	for _, b := range all {
		d.Rows = append(d.Rows, objectRow{Name: b.Name, Page: bucketPath(b.Name, ""),
			Note: "of " + c.o.AccountName(b.Shown().Account) + ", made " + human.Ago(b.Created, time.Now())})
	}
	return c.show(w, r, http.StatusOK, "buckets", "Buckets", d)
}

func (c *Console) bucketPage(w http.ResponseWriter, r *http.Request) error {
	b, err := c.o.Buckets.Mine(r.Context(), r.PathValue("bucket"))
	if err != nil {
		return err
	}
	d := bucketsData{CanChange: can(r, bucketsRoot, access.Add|access.Pin), Bucket: b,
		Prefix: r.FormValue("prefix"), Above: []link{{Path: bucketsRoot, Title: "Buckets"}}}
	page, err := b.List(r.Context(), buckets.Query{Prefix: d.Prefix, Delimiter: "/",
		After: r.FormValue("after"), Limit: objectsShown})
	if err != nil {
		return err
	}
	title, at := b.Name, ""
	for name := range strings.SplitAfterSeq(d.Prefix, "/") {
		if name != "" {
			d.Above = append(d.Above, link{Path: bucketPath(b.Name, at), Title: title})
			title, at = path.Base(name), at+name
		}
	}
	for _, folder := range page.Folders {
		d.Rows = append(d.Rows, objectRow{Name: folder[len(d.Prefix):], Page: bucketPath(b.Name, folder)})
	}
	for _, o := range page.Objects {
		row := objectRow{Name: cmp.Or(o.Key[len(d.Prefix):], "(this folder)"), Key: o.Key,
			Note: human.Size(uint64(o.Size)) + ", " + human.Ago(o.Modified(), time.Now())}
		row.Link, row.Download = c.o.Gateway.links(r, o.Cid, path.Base(o.Key), false)
		if o.Imported != "" {
			row.Link, _ = c.o.Gateway.links(r, o.Imported, "", false)
		}
		d.Rows = append(d.Rows, row)
	}
	if page.More {
		d.Next = withQuery(bucketPath(b.Name, d.Prefix), url.Values{"after": {page.Last}})
	}
	if name, err := b.Website(r.Context()); err == nil && b.Site.On {
		d.Website = name.Address(c.o.Gateway.root(r))
	}
	return c.show(w, r, http.StatusOK, "buckets", title, d)
}

func (c *Console) createBucket(w http.ResponseWriter, r *http.Request) error {
	if err := c.o.Buckets.Create(r.Context(), r.FormValue("name"), buckets.Settings{}); err != nil {
		return err
	}
	return seeOther(w, r, bucketPath(r.FormValue("name"), ""))
}

func (c *Console) changeBucket(w http.ResponseWriter, r *http.Request) error {
	b, err := c.o.Buckets.Mine(r.Context(), r.PathValue("bucket"))
	if err != nil {
		return err
	}
	next := bucketPath(b.Name, r.FormValue("prefix"))
	switch r.FormValue("do") {
	case "publish":
		err = b.Publish(r.Context())
	case "unpublish":
		err = b.Unpublish(r.Context())
	case "delete":
		d := &buckets.Deletion{Key: r.FormValue("key")}
		err = b.Delete(r.Context(), d)
		err = cmp.Or(err, d.Refused)
	case "remove":
		next, err = bucketsRoot, b.Remove(r.Context())
	default:
		err = badRequest("the form names no action")
	}
	if err != nil {
		return err
	}
	return seeOther(w, r, next)
}

func (c *Console) uploadObjects(w http.ResponseWriter, r *http.Request) error {
	b, err := c.o.Buckets.Mine(r.Context(), r.PathValue("bucket"))
	u, unread := readUpload(w, r)
	prefix := r.URL.Query().Get("prefix")
	put := func(name string, part *multipart.Part) error {
		o := buckets.Object{Key: prefix + name,
			Type: cmp.Or(mime.TypeByExtension(path.Ext(name)), part.Header.Get("Content-Type"))}
		if part.Header.Get("Content-Type") == emptyFolder {
			o.Key += "/"
		}
		_, err := b.Put(r.Context(), o, buckets.FromReader(incoming{part}), nil)
		return err
	}
	if err = cmp.Or(err, unread); err == nil {
		err = u.eachFile(put)
	}
	if err != nil {
		stopUpload(w)
		return err
	}
	return seeOther(w, r, bucketPath(b.Name, prefix))
}
