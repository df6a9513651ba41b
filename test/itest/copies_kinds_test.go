package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// kinds maps each kind of content to the CID of an example.
type kinds map[string]string

// storeWithoutPin returns the CID of a text that the first peer has.
func (c *Cluster) storeWithoutPin(text string) string {
	return c.Peers[0].mustAdd(c.t, []byte(text), "pin=false&cid-version=1")
}

// makePins pins content in each way that names no number of copies.
func (c *Cluster) makePins() kinds {
	p, all := c.Peers[0], make(kinds)
	added := func(kind string) string {
		all[kind] = c.add(p, []byte(kind), "cid-version=1")
		return all[kind]
	}
	stored := func(kind string) string {
		all[kind] = c.storeWithoutPin(kind)
		return all[kind]
	}
	added("an add")
	added("a second add")
	added("a second add")
	c.must(p.RPC("pin/add", stored("pin add")))
	c.must(p.RPC("pin/add", added("pin add of a pin")))
	c.must(p.Do(http.MethodPost, "/pins/"+stored("a pin")))
	c.must(p.Do(http.MethodPost, "/pins/"+added("a renamed pin")+"?name=renamed"))
	c.must(p.post("/pins", fmt.Sprintf(`{"cid": %q}`, stored("a bulk pin"))))
	c.must(p.Do(http.MethodPost, "/pins/"+stored("an update")+"?pin-update="+all["an add"]))
	c.must(p.RPC("pin/update", all["an add"], stored("pin update"), "unpin=false"))
	c.must(p.RequestPin(stored("a pinning request"), "request"))
	c.postForm(p, "/ui/pins/selected",
		url.Values{"do": {"label"}, "label": {"k=v"}, "cid": {added("a labelled pin")}})
	c.renameInConsole(p, added("an edited pin"))
	return all
}

func (c *Cluster) postForm(p *Peer, path string, form url.Values) {
	c.t.Helper()
	c.must(p.send(http.MethodPost, p.API+path, strings.NewReader(form.Encode()),
		"application/x-www-form-urlencoded"))
}

// renameInConsole submits the form of a pin with a new name, and the copies that its page selects.
func (c *Cluster) renameInConsole(p *Peer, cid string) {
	page, err := p.Do(http.MethodGet, p.API+"/ui/pins/"+cid)
	c.must(nil, err)
	field := func(pattern string) []string {
		found := regexp.MustCompile(pattern).FindSubmatch(page)
		if found == nil {
			c.t.Fatalf("the page of the pin lacks %s:\n%s", pattern, page)
		}
		return []string{string(found[1])}
	}
	c.postForm(p, "/ui/pins/"+cid, url.Values{"name": {"edited"}, "key": {""},
		"revision": field(`name="revision" value="(\d+)"`),
		"copies":   field(`name="copies">.*?<option value="([^"]*)" selected`)})
}

// putObject stores a text that is short enough for one block, and returns its CID.
func (c *Cluster) putObject(s3Client *s3.Client, bucket, key, text string) string {
	c.t.Helper()
	c.must(s3Client.PutObject(c.t.Context(),
		&s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(text)}))
	return testkit.BlockCID(text)
}

// makeBucket creates a bucket with each kind of content that it can keep.
func (c *Cluster) makeBucket(s3Client *s3.Client, bucket string) kinds {
	ctx, all := c.t.Context(), make(kinds)
	c.must(s3Client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket}))
	c.must(s3Client.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &bucket,
		VersioningConfiguration: &types.VersioningConfiguration{Status: "Enabled"}}))
	for _, kind := range []string{"an earlier version in " + bucket, "an object in " + bucket} {
		all[kind] = c.putObject(s3Client, bucket, "index.html", kind)
	}
	upload, err := s3Client.CreateMultipartUpload(ctx,
		&s3.CreateMultipartUploadInput{Bucket: &bucket, Key: new("large")})
	c.must(nil, err)
	part := "a part in " + bucket
	c.must(s3Client.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: upload.Key,
		UploadId: upload.UploadId, PartNumber: new(int32(1)), Body: strings.NewReader(part)}))
	all[part] = testkit.BlockCID(part)
	return all
}

// publishBucket publishes the current objects at once, and returns the CID of that version.
func (c *Cluster) publishBucket(s3Client *s3.Client, bucket string) string {
	c.t.Helper()
	c.must(s3Client.PutBucketWebsite(c.t.Context(), &s3.PutBucketWebsiteInput{Bucket: &bucket,
		WebsiteConfiguration: &types.WebsiteConfiguration{
			IndexDocument: &types.IndexDocument{Suffix: new("index.html")}}}))
	var n api.Name
	c.must(nil, c.Peers[0].get("/names/"+bucket, &n))
	return n.Current().Cid
}

// makeName publishes each kind of content that a name can keep.
func (c *Cluster) makeName(name string) kinds {
	all := make(kinds)
	for i, kind := range []string{"an earlier version of ", "the version of ", "a preview of "} {
		all[kind+name] = c.storeWithoutPin(kind + name)
		c.changeName(c.Peers[0], name, api.NameRequest{Cid: all[kind+name], Preview: i == 2})
	}
	return all
}

func (c *Cluster) changeName(p *Peer, name string, change api.NameRequest) {
	c.t.Helper()
	body, err := json.Marshal(change)
	c.must(nil, err)
	c.must(p.post("/names/"+name, string(body)))
}

// asAdmin makes the test an administrator, and returns its command line and its S3 key.
func (c *Cluster) asAdmin() (*commandLine, api.S3Key) {
	token := mustToken(c.t, c.Peers[0], `"admin"`)
	c.As(token)
	u := c.shell()
	u.env = append(u.env, "UNDERLAY_TOKEN="+token, "UNDERLAY_API="+c.Peers[0].API)
	var key api.S3Key
	c.Peers[0].postFor(c.t, "/access/s3keys", `{"scopes": ["admin"], "kind": "on-ipfs"}`, &key)
	return u, key
}

// makeFixedPin pins content with its own number of copies.
func (c *Cluster) makeFixedPin(copies int) kinds {
	cid := c.storeWithoutPin("fixed")
	c.must(c.Peers[0].Do(http.MethodPost, fmt.Sprintf("/pins/%s?replication=%d", cid, copies)))
	return kinds{"a pin with a number": cid}
}
