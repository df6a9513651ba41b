package console

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	bucketsRoot = Root + "buckets"
	// objectsShown is the number of objects and folders on a page.
	objectsShown = 100
)

// bucketPages is the area Buckets, which browses and changes buckets and shares their objects.
type bucketPages struct {
	buckets *buckets.Store
	shares  *shares.Store
}

func (pg *bucketPages) routes() []route {
	const base = bucketsRoot + "/{bucket}"
	return []route{
		{"GET", bucketsRoot, withLeader(pg.bucketList)},
		{"POST", bucketsRoot, withForm(pg.createBucket)},
		{"GET", base, withLeader(pg.bucketPage)},
		{"POST", base, withForm(pg.changeBucket)},
		{"GET", base + "/object", withLeader(pg.sendObject)},
		{"GET", base + "/upload", withLeader(pg.withObjectFolder(promptReplaceObjects))},
		{"POST", base + "/upload", withUpload(pg.withObjectFolder(uploadObjects))},
	}
}

// bucketsData is the input of the template that shows the list of buckets, or one folder of a
// bucket.
type bucketsData struct {
	CanChange, IsAdmin bool
	CanUpload          bool // to the open bucket
	Done               notice
	Rows               []objectRow
	Mirrors            []mirrorCard // set only for tenants, because they have no overview

	Bucket        *buckets.Bucket // the open bucket; nil on the list of buckets
	Copies        *api.CopyRange  // the bucket's own number of copies; nil for the cluster's default
	Prefix        string          // the open folder
	Search        string          // the start of the listed keys, after Prefix
	Breadcrumbs   []anchor
	Website, Next string
	TakenDown     string // the console path of the bucket's website if it is taken down, or else ""

	State     api.Bucket    // the bucket as the API describes it, with its kind and who may read it
	Links     []shares.Link // the bucket's share links; set only for its root folder
	NewLink   *shares.Link  // a share link that was just created; it is never shown again
	Lifetimes []option
}

func bucketPath(name, prefix string) string {
	return withQuery(bucketsRoot+"/"+name, url.Values{"prefix": {prefix}})
}

// listingPath returns the path of the folder and the search in a request.
func listingPath(c *call, b *buckets.Bucket) string {
	folder := bucketPath(b.Name, c.r.FormValue("prefix"))
	if search := c.r.FormValue("q"); search != "" {
		return withQuery(folder, url.Values{"q": {search}})
	}
	return folder
}

// ForUploads reports whether the page shows a bucket that the console created for private uploads.
func (d bucketsData) ForUploads() bool { return d.Bucket != nil && d.Bucket.TakesPersonalFiles() }

func (pg *bucketPages) bucketList(c *call) error {
	all, err := pg.buckets.List(c.ctx)
	if err != nil {
		return err
	}
	d := bucketsData{CanChange: c.can(bucketsRoot, access.Add|access.Pin),
		IsAdmin: c.can(keysRoot, access.Admin)}
	for _, b := range all {
		shown, err := b.ToAPIWithStatus(c.ctx)
		if err != nil {
			return err
		}
		d.Rows = append(d.Rows, objectRow{Name: bucketTitle(c, b), Page: bucketPath(b.Name, ""),
			Bucket: &shown,
			Note: bucketSize(c, b) + " · account " + c.Who(shown.Account) + " · made " +
				human.Ago(b.Created, time.Now())})
	}
	if c.isTenant() {
		d.Mirrors = mirrorCards(c)
	}
	return c.show("buckets", "Buckets", d)
}

// bucketSize describes a bucket's running totals, if the user may list it. One bucket's error does
// not fail the list of all.
func bucketSize(c *call, b *buckets.Bucket) string {
	may, err := b.Permission(c.r)
	if err != nil || may(buckets.AccessRequest{Action: buckets.ListBucket}) != nil {
		return "size unknown"
	}
	objects, bytes, err := b.Count()
	if err != nil {
		return "cannot " + err.Error()
	}
	return plural(int(objects), "object", "objects") + ", " + human.Size(bytes)
}

// ownBucket returns the bucket in the request path, and the user's permissions under its policy.
func (pg *bucketPages) ownBucket(c *call) (*buckets.Bucket, buckets.Permission, error) {
	b, err := pg.buckets.OwnBucket(c.ctx, c.r.PathValue("bucket"))
	if err != nil {
		return nil, nil, err
	}
	may, err := b.Permission(c.r)
	return b, may, err
}

func (pg *bucketPages) bucketPage(c *call) error {
	b, may, err := pg.ownBucket(c)
	if err != nil {
		return err
	}
	return pg.showBucket(c, b, may, bucketsData{Done: noticeOf(c.r)})
}

// showBucket renders a folder of a bucket. The caller may put the result of an action in d.
func (pg *bucketPages) showBucket(c *call, b *buckets.Bucket, may buckets.Permission,
	d bucketsData) error {
	d.CanChange, d.Lifetimes = c.can(bucketsRoot, access.Add|access.Pin), lifetimes()
	d.CanUpload = d.CanChange && takesUploads(c, b)
	d.Bucket, d.State, d.IsAdmin = b, b.ToAPI(), c.can(keysRoot, access.Admin)
	d.Prefix, d.Search = c.r.FormValue("prefix"), c.r.FormValue("q")
	d.Breadcrumbs = []anchor{{Path: bucketsRoot, Title: "Buckets"}}
	if isOwnPrivateBucket(c, b) && !c.isTenant() {
		c.section, d.Breadcrumbs = pinsRoot, []anchor{{Path: pinsRoot, Title: "Content"}}
	}
	q := buckets.Query{Prefix: d.Prefix + d.Search, Delimiter: "/", After: c.r.FormValue("after"),
		Limit: objectsShown}
	if err := may(buckets.AccessRequest{Action: buckets.ListBucket, List: q}); err != nil {
		return err
	}
	page, err := b.List(c.ctx, q)
	if err != nil {
		return err
	}
	if q.Prefix == "" {
		if err := pg.describeBucket(c, &d, may); err != nil {
			return err
		}
	}
	title := bucketTitle(c, b)
	at := ""
	for name := range strings.SplitAfterSeq(d.Prefix, "/") {
		if name != "" {
			d.Breadcrumbs = append(d.Breadcrumbs, anchor{Path: bucketPath(b.Name, at), Title: title})
			title = path.Base(name)
			at += name
		}
	}
	for _, folder := range page.Folders {
		d.Rows = append(d.Rows, objectRow{Name: folder[len(d.Prefix):],
			Page: bucketPath(b.Name, folder)})
	}
	for _, o := range page.Objects {
		d.Rows = append(d.Rows, rowOfObject(c, b, o, d.Prefix, may))
	}
	if page.More {
		d.Next = withQuery(listingPath(c, b), url.Values{"after": {page.Last}})
	}
	return c.show("buckets", title, d)
}

// describeBucket adds a bucket's number of copies, share links and website to d. Only the page of
// the bucket's root folder shows them.
func (pg *bucketPages) describeBucket(c *call, d *bucketsData, may buckets.Permission) error {
	b := d.Bucket
	copies, err := b.Copies(c.ctx)
	if err != nil {
		return err
	}
	d.Copies = copies.ToAPI()
	d.State, err = b.ToAPIWithStatus(c.ctx)
	if err != nil {
		return err
	}
	d.Links, err = pg.linksOf(c, b, may)
	if err != nil {
		return err
	}
	if b.Site.On {
		switch name, err := b.Website(c.ctx); {
		case err != nil && fault.Status(err) != http.StatusNotFound:
			return err
		case name.Gone != nil:
			d.TakenDown = namePath(name.IPNS)
		case err == nil:
			d.Website = c.addressOf(name)
		}
	}
	return nil
}

func (pg *bucketPages) createBucket(c *call) error {
	with := buckets.Settings{Kind: buckets.Kind(c.r.FormValue("kind"))}
	if err := pg.buckets.Create(c.ctx, c.r.FormValue("name"), with); err != nil {
		return err
	}
	return c.seeOther(bucketPath(c.r.FormValue("name"), ""))
}

func (pg *bucketPages) changeBucket(c *call) error {
	b, may, err := pg.ownBucket(c)
	if err != nil {
		return err
	}
	next := listingPath(c, b)
	var act buckets.AccessRequest
	var do func(context.Context) error
	switch c.r.FormValue("do") {
	case "share":
		return pg.shareObject(c, b, may)
	case "unshare": // revoke a share link; the bucket's policy cannot forbid that
		if err := pg.shares.Revoke(c.ctx, b, c.r.FormValue("id")); err != nil {
			return err
		}
		return c.redirectDone(next, "unshared")
	case api.Private:
		act.Action = buckets.SetKind
		do = b.Privatize
	case api.OnIPFS:
		act.Action = buckets.SetKind
		do = func(ctx context.Context) error { return b.SetKind(ctx, buckets.OnIPFS) }
	case "publish":
		act.Action = buckets.PutBucketWebsite
		do = b.Publish
	case "unpublish":
		act.Action = buckets.DeleteBucketWebsite
		do = b.Unpublish
	case "delete":
		act = buckets.AccessRequest{Action: buckets.DeleteObject, Key: c.r.FormValue("key")}
		do = func(ctx context.Context) error {
			d := &buckets.Deletion{Key: act.Key}
			if err := b.Delete(ctx, d); err != nil {
				return err
			}
			return d.Refused
		}
	case "remove":
		act.Action = buckets.DeleteBucket
		do = b.Remove
		next = bucketsRoot
	default:
		return badRequest("the form names no action")
	}
	if err := may(act); err != nil {
		return err
	}
	if err := do(c.ctx); err != nil {
		return err
	}
	return c.seeOther(next)
}
