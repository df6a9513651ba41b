package console

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/internal/human"
)

// objectRow is a row in the area Buckets: a bucket, a folder or an object. The field Page is empty
// for objects.
type objectRow struct {
	Name, Note, Page, Key, Kind, Link, Download string

	Private bool        // the object has no CID, so its Link works only in the user's session
	Bucket  *api.Bucket // the bucket's details; nil in rows of folders and objects
}

// rowOfObject returns the row of an object. It has links only if the user may read the object.
func rowOfObject(c *call, b *buckets.Bucket, o buckets.Object, prefix string,
	may buckets.Permission) objectRow {
	row := objectRow{Name: cmp.Or(o.Key[len(prefix):], "(this folder)"), Key: o.Key,
		Note:    human.Size(uint64(o.Size)) + ", " + human.Ago(o.Modified(), time.Now()),
		Private: shares.IsPrivate(b, o), Kind: kindOf(o.Key, "file")}
	switch {
	case may(buckets.AccessRequest{Action: buckets.GetObject, Key: o.Key}) != nil:
	case row.Private:
		row.Link = withQuery(bucketsRoot+"/"+b.Name+"/object", url.Values{"key": {o.Key}})
		row.Download = withQuery(row.Link, url.Values{"download": {"true"}})
	default:
		row.Link, row.Download = c.links(o.Cid, path.Base(o.Key), false)
		if o.Imported != "" {
			row.Link, _ = c.links(o.Imported, "", false)
		}
	}
	return row
}

// sendObject shows or downloads an object without the gateway.
func (pg *bucketPages) sendObject(c *call) error {
	b, may, err := pg.ownBucket(c)
	if err != nil {
		return err
	}
	o, err := shares.Readable(c.ctx, b, may, c.r.URL.Query().Get("key"))
	if err != nil {
		return err
	}
	return shares.Send(c.w, c.r, b, o)
}

// lifetimes lists the choices of how long a share link is valid.
func lifetimes() []option {
	return []option{{"1h", "in an hour"}, {"1d", "in a day"}, {"7d", "in a week"},
		{"30d", "in 30 days"}, {"365d", "in a year"}}
}

func parseLifetime(text string) (time.Duration, error) {
	lifetime, err := human.ParseDuration(text)
	if err != nil || lifetime <= 0 || lifetime > shares.MaxLifetime {
		return 0, badRequest("the lifetime of a link must be a duration such as 1h or 7d, up to a year")
	}
	return lifetime, nil
}

// shareObject creates a share link to an object, and shows its URL. The URL is never shown again.
func (pg *bucketPages) shareObject(c *call, b *buckets.Bucket, may buckets.Permission) error {
	lifetime, err := parseLifetime(c.field("lifetime"))
	if err != nil {
		return err
	}
	link, err := pg.shares.Create(c.ctx, b, may, c.form.Get("key"), lifetime)
	if err != nil {
		return err
	}
	link.Address = c.Gateway() + link.Address
	c.status = http.StatusCreated
	return pg.showBucket(c, b, may, bucketsData{NewLink: &link})
}

// linksOf returns the share links of a bucket. It blanks the keys of objects that the user may not
// read.
func (pg *bucketPages) linksOf(c *call, b *buckets.Bucket,
	may buckets.Permission) ([]shares.Link, error) {
	links, err := pg.shares.List(c.ctx, b)
	for i, link := range links {
		if may(buckets.AccessRequest{Action: buckets.GetObject, Key: link.Key}) != nil {
			links[i].Key = ""
		}
	}
	return links, err
}
