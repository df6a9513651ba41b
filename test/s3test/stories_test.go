package s3test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// TestStories share a cluster whose pins have two holders, so that some requests find no local
// copy.
func TestStories(t *testing.T) {
	c := start(t, "s3: {domain: s3.test}\ncluster: {replication_min: 2, replication_max: 2}\n"+
		"log: {levels: {underlay/requests: debug}}")
	u := c.newUser(t)
	for _, story := range []struct {
		name string
		tell func(*testing.T, *cluster, user)
	}{
		{"content", content}, {"multipart", multipart}, {"one winner", oneWinner}, {"car", importCAR},
		{"website", website}, {"expiry", expiry}, {"accounts", accounts}, {"quota", quota},
		{"links", links}, {"bad requests", badRequests}, {"backup", resticBackup},
		{"empty body", emptyBody},
		{"versions of a website", websiteVersions}, {"versions from elsewhere", versionsElsewhere},
		{"name of a website", websiteName}, {"quota of a website", websiteQuota}, {"forms", forms},
		{"copy source", copySource}, {"conditions", conditions}, {"export", export},
		{"outage", outage},
	} {
		t.Run(story.name, func(t *testing.T) { story.tell(t, c, u) })
	}
}

// stored returns how many peers have a block after a collection.
func (c *cluster) stored(t *testing.T, cid string) (n int) {
	must(c.Peers[0].Do(http.MethodPost, c.Peers[0].API+"/ipfs/gc"))(t)
	for _, p := range c.Peers {
		n += strings.Count(must(p.NodeRPC("refs/local"))(t), cid)
	}
	return n
}

func content(t *testing.T, c *cluster, u user) {
	b, data, long := u.makeBucket(t, "content"), testkit.RandomBytes(1000),
		strings.Repeat("é +%/", 170)+"last"
	must(u.put(t, b, "first", data))(t)
	must(u.put(t, b, long, data))(t)
	refused(u.put(t, b, long+"!", data))(t, "KeyTooLong")
	id := u.cid(t, b, long)
	same(t, "the gateway", must(c.Peers[2].Fetch("/ipfs/"+id))(t), data)
	same(t, "the name of the pin", must(c.Peers[1].Allocation(id))(t).Name, "s3://content/first")
	refused(c.Peers[0].RPC("pin/rm", id))(t, "s3://content/first")
	if out := c.underlay(t, "status"); !strings.Contains(out, "Buckets 1: content") {
		t.Errorf("got the status\n%s\nwant the bucket", out)
	}
	must(u.remove(t, b, "first"))(t)
	if n := c.stored(t, id); n < 2 {
		t.Errorf("got %d copies of the remaining object, want 2", n)
	}
	same(t, "the remaining object", must(u.get(t, b, long))(t), data)
	must(u.remove(t, b, long))(t)
	itest.Eventually(t, time.Minute, func() error {
		if n := c.stored(t, id); n > 0 {
			return fmt.Errorf("%d peers still store the deleted object", n)
		}
		return nil
	})
}

func multipart(t *testing.T, c *cluster, u user) {
	b, data := u.makeBucket(t, "multipart"), testkit.RandomBytes(6<<20)
	want := must(c.Peers[0].Add(data, "cid-version=1&only-hash=true"))(t)
	before := len(must(c.Peers[0].Allocations())(t))
	for _, cut := range []int{5 << 20, 5<<20 + 1} {
		key, done := new(fmt.Sprint(cut)), &types.CompletedMultipartUpload{}
		id := must(u.CreateMultipartUpload(t.Context(),
			&s3.CreateMultipartUploadInput{Bucket: b, Key: key}))(t).UploadId
		for i, part := range [][]byte{data[:cut], data[cut:]} {
			out := must(u.UploadPart(t.Context(), &s3.UploadPartInput{Bucket: b, Key: key, UploadId: id,
				PartNumber: new(int32(i + 1)), Body: bytes.NewReader(part)}))(t)
			done.Parts = append(done.Parts,
				types.CompletedPart{ETag: out.ETag, PartNumber: new(int32(i + 1))})
		}
		for range 2 { // as after a lost answer
			must(u.CompleteMultipartUpload(t.Context(), &s3.CompleteMultipartUploadInput{Bucket: b, Key: key,
				UploadId: id, MultipartUpload: done}))(t)
		}
		c.stored(t, want)
		same(t, "the CID", u.cid(t, b, *key), want)
		same(t, "the object", must(u.get(t, b, *key))(t), data)
	}
	if more := len(must(c.Peers[0].Allocations())(t)) - before; more != 1 {
		t.Errorf("got %d new pins, want one for both objects and none for parts", more)
	}
}

func oneWinner(t *testing.T, _ *cluster, u user) {
	b := u.makeBucket(t, "locks")
	var writers sync.WaitGroup
	var winners atomic.Int32
	for i := range 9 {
		writers.Go(func() {
			_, err := u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: b, Key: new("lock"),
				IfNoneMatch: new("*"), Body: strings.NewReader(fmt.Sprint(i))})
			if err == nil {
				winners.Add(1)
			} else {
				refused(nil, err)(t, "PreconditionFailed")
			}
		})
	}
	if writers.Wait(); winners.Load() != 1 {
		t.Errorf("%d conditional writes succeeded, want 1", winners.Load())
	}
}

func importCAR(t *testing.T, c *cluster, u user) {
	b := u.makeBucket(t, "archives")
	root, left, right := testkit.Tree(t, "archive")
	put := func(all ...blocks.Block) (any, error) {
		return u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: b, Key: new("tree"),
			Metadata: map[string]string{"import": "CAR"},
			Body:     bytes.NewReader(testkit.CAR([]cid.Cid{root.Cid()}, all))})
	}
	refused(put(root, left))(t, "all its blocks")
	must(put(root, left, right))(t)
	same(t, "the CID", u.cid(t, b, "tree"), root.Cid().String())
	c.stored(t, "")
	same(t, "a block", must(c.Peers[1].Fetch("/ipfs/"+right.Cid().String()+"?format=raw"))(t),
		right.RawData())
	must(u.remove(t, b, "tree"))(t)
	refused(c.Peers[0].Allocation(root.Cid().String()))(t, "404")
}

func emptyBody(t *testing.T, c *cluster, u user) {
	link := must(s3.NewPresignClient(u.at(c.Peers[0].S3).Client).PresignPutObject(t.Context(),
		&s3.PutObjectInput{Bucket: u.makeBucket(t, "empty-body"), Key: new("folder/")}))(t)
	continued := false
	ctx := httptrace.WithClientTrace(t.Context(),
		&httptrace.ClientTrace{Got1xxResponse: func(status int, _ textproto.MIMEHeader) error {
			continued = status == http.StatusContinue
			return nil
		}})
	r := must(http.NewRequestWithContext(ctx, http.MethodPut, link.URL, nil))(t)
	r.Header.Set("Expect", "100-continue")
	answer := must(http.DefaultClient.Do(r))(t)
	defer answer.Body.Close()
	if !continued || answer.StatusCode != http.StatusOK {
		t.Errorf("got %s, continued: %v, want 100 and then 200", answer.Status, continued)
	}
}

func website(t *testing.T, c *cluster, u user) {
	b := u.makeBucket(t, "my-site")
	files := map[string][]byte{"index.html": []byte("one"), "a.txt": {},
		"a/b/c": testkit.RandomBytes(300 << 10),
		"a/d":   []byte("d"), "z": []byte("z")}
	for key, data := range files {
		must(u.put(t, b, key, data))(t)
	}
	must(u.publish(t, b))(t)
	want := strings.TrimSpace(itest.IPFS(t, "--api", itest.Multiaddr(c.Peers[0].API), "add", "-rQn",
		"--cid-version=1", testkit.TempTree(t, files)))
	same(t, "the website", must(c.api.Name(t.Context(), *b))(t).Current().Cid, want)
	same(t, "the snapshot", c.underlay(t, "s3", "snapshot", "s3://my-site"), want)
	must(u.put(t, b, "index.html", []byte("two")))(t)
	itest.Eventually(t, time.Minute, func() error {
		if page, err := c.Peers[2].Fetch("/ipns/my-site/"); string(page) != "two" {
			return fmt.Errorf("got the page %q, %v, want the new one", page, err)
		}
		return nil
	})
	must(u.DeleteBucketWebsite(t.Context(), &s3.DeleteBucketWebsiteInput{Bucket: b}))(t)
	if must(c.api.Name(t.Context(), *b))(t).Gone == nil {
		t.Error("the name was not taken down")
	}
}

func websiteName(t *testing.T, c *cluster, u user) {
	c.underlay(t, "publish", "--name=by-hand", itest.InlineCID("mine"))
	refused(u.publish(t, u.makeBucket(t, "by-hand")))(t, "in use")
	// A request that failed after it had published the name leaves this state, and can be repeated.
	again := u.makeBucket(t, "half-done")
	must(u.put(t, again, "index.html", []byte("half done")))(t)
	c.underlay(t, "publish", "--name=half-done", c.underlay(t, "s3", "snapshot", "s3://half-done"))
	must(u.publish(t, again))(t)
	b, lookalike := u.makeBucket(t, "my-web"), u.makeBucket(t, "my.web")
	must(u.publish(t, b))(t)
	must(u.publish(t, b))(t)
	refused(u.publish(t, lookalike))(t, "in use")
	c.underlay(t, "names", "down", *b)
	refused(u.publish(t, lookalike))(t, "in use")
	must(u.put(t, b, "index.html", []byte("new")))(t)
	c.awaitListed(t, "taken down")
	c.underlay(t, "names", "up", *b)
	c.awaitListed(t, "/ipns/my-web")
	same(t, "the page", string(must(c.Peers[1].Fetch("/ipns/my-web/"))(t)), "new")

	c.newUser(t, "--for=heir")
	if out := c.underlay(t, "names", "give", *b, "heir"); !strings.Contains(out, "warning") {
		t.Errorf("got %q, want a warning", out)
	}
	c.underlay(t, "names", "rm", *b)
	must(u.remove(t, b, "index.html"))(t)
	c.awaitListed(t, "removed, or handed over")
}

func export(t *testing.T, c *cluster, operator user) {
	u := c.newUser(t, "--for=mover")
	b, data, dir := u.makeBucket(t, "exported"), testkit.RandomBytes(300_000), t.TempDir()
	keys := []string{"a", "a/b//" + strings.Repeat("é", 500), "empty/"}
	for i, key := range keys {
		must(u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: b, Key: &key,
			Body: bytes.NewReader(data[:len(data)*(1-i/2)]), ContentType: new("image/png"),
			CacheControl: new("no-cache"), Metadata: map[string]string{"n": fmt.Sprint(i)},
			Tagging: new("a=b%20c")}))(t)
	}
	c.underlay(t, "publish", "--name=paused", itest.InlineCID("paused"))
	c.underlay(t, "names", "give", "paused", "mover")
	c.underlay(t, "names", "down", "paused")
	out := c.underlay(t, "export", "--account=mover", dir) + c.underlay(t, "s3", "ls")
	for _, want := range []string{"4 pins", "(1): paused", "settings of buckets", " mover "} {
		if !strings.Contains(out, want) {
			t.Errorf("got %q, want %q", out, want)
		}
	}
	refused(run(t, nil, itest.Underlay(t), "export", "--account=nobody", "--api", c.Peers[0].API,
		t.TempDir()))(t, "no account")

	describe := func(u user) (all string) {
		for _, key := range keys {
			o := must(u.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: b, Key: &key}))(t)
			tags := must(u.GetObjectTagging(t.Context(), &s3.GetObjectTaggingInput{Bucket: b, Key: &key}))(t)
			all += fmt.Sprintln(*o.ETag, *o.ContentType, *o.CacheControl, o.Metadata, *tags.TagSet[0].Value)
		}
		return all
	}
	adopt := func(args ...string) (string, error) {
		return run(t, nil, itest.Underlay(t), append([]string{"adopt", dir, "--api", c.Peers[1].API},
			args...)...)
	}
	before, pins := describe(u), len(must(c.Peers[0].Allocations())(t))
	contains(t, must(adopt())(t), "4 of them there already")
	for _, key := range keys {
		must(u.remove(t, b, key))(t)
	}
	must(u.DeleteBucket(t.Context(), &s3.DeleteBucketInput{Bucket: b}))(t)
	must(adopt("--dry-run"))(t)
	refused(u.get(t, b, "a"))(t, "NoSuchBucket")
	must(adopt())(t)
	same(t, "the adopted objects", describe(operator), before)
	same(t, "the adopted content", must(operator.get(t, b, keys[1]))(t), data)
	if now := len(must(c.Peers[0].Allocations())(t)); now != pins {
		t.Errorf("got %d pins, want %d", now, pins)
	}
	must(operator.put(t, b, "a", []byte("changed")))(t)
	refused(adopt())(t, "3 of them there already, 1 refused")
	same(t, "the changed object", must(operator.get(t, b, "a"))(t), []byte("changed"))

	env := []string{"AWS_ENDPOINT_URL=" + c.url, "AWS_ACCESS_KEY_ID=" + operator.key.ID,
		"AWS_SECRET_ACCESS_KEY=" + operator.key.Secret}
	for _, want := range []string{"3 pins", "3 pins, 3 of them there already"} {
		if out := must(run(t, env, itest.Underlay(t), "export", "--name=s3://exported/",
			"s3://exported/out", "--api", c.Peers[0].API))(t); !strings.Contains(out, ": "+want) {
			t.Errorf("an export into its own bucket: got %q, want %q", out, want)
		}
	}
}

func expire(t *testing.T, u user, bucket *string, prefix string) (any, error) {
	return u.PutBucketLifecycleConfiguration(t.Context(), &s3.PutBucketLifecycleConfigurationInput{
		Bucket: bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{
			Rules: []types.LifecycleRule{{ID: new("old logs"), Status: "Enabled",
				Filter: &types.LifecycleRuleFilter{Prefix: &prefix},
				Expiration: &types.LifecycleExpiration{Date: new(time.Date(2020, 1, 1, 0, 0, 0, 0,
					time.UTC))}}}}})
}

func expiry(t *testing.T, _ *cluster, u user) {
	b := u.makeBucket(t, "expiry")
	must(u.put(t, b, "logs/old", testkit.RandomBytes(10)))(t)
	must(u.put(t, b, "kept", testkit.RandomBytes(10)))(t)
	must(expire(t, u, b, "logs/"))(t)
	rules := must(u.GetBucketLifecycleConfiguration(t.Context(),
		&s3.GetBucketLifecycleConfigurationInput{Bucket: b}))(t).Rules
	same(t, "the rule", *rules[0].Filter.Prefix, "logs/")
	itest.Eventually(t, time.Minute, func() error {
		if _, err := u.get(t, b, "logs/old"); !errors.As(err, new(*types.NoSuchKey)) {
			return fmt.Errorf("got %v, want that the object has expired", err)
		}
		return nil
	})
	must(u.get(t, b, "kept"))(t)
	written := must(u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: b, Key: new("logs/new")}))(t)
	same(t, "the announced expiry", aws.ToString(written.Expiration),
		`expiry-date="Wed, 01 Jan 2020 00:00:00 GMT", rule-id="old%20logs"`)
	kept := must(u.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: b, Key: new("kept")}))(t)
	same(t, "the expiry without a rule", aws.ToString(kept.Expiration), "")
}

func resticBackup(t *testing.T, c *cluster, u user) {
	b, data, file := u.makeBucket(t, "saved"), testkit.RandomBytes(100),
		filepath.Join(t.TempDir(), "backup")
	must(u.put(t, b, "a", data))(t)
	must(u.put(t, b, "b", data))(t)
	c.underlay(t, "backup", "--state-only", file)
	must(u.remove(t, b, "a"))(t)
	must(u.remove(t, b, "b"))(t)
	must(u.DeleteBucket(t.Context(), &s3.DeleteBucketInput{Bucket: b}))(t)
	c.underlay(t, "restore", "--force", file)
	must(u.put(t, b, "c", data))(t)
	c.underlay(t, "restore", "--force", "--pins-only", file) // its claim counts only two objects
	must(u.remove(t, b, "c"))(t)
	must(u.remove(t, b, "a"))(t)
	same(t, "the restored object", must(u.get(t, b, "b"))(t), data)
	must(c.Peers[0].Allocation(u.cid(t, b, "b")))(t)
}

func outage(t *testing.T, c *cluster, u user) {
	b, data := u.makeBucket(t, "outage"), testkit.RandomBytes(1<<20)
	must(u.at(c.Peers[2].S3).put(t, b, "key", data))(t)
	c.Kill(c.Peers[2])
	u = u.at(c.Peers[0].S3)
	itest.Eventually(t, time.Minute, func() error { _, err := u.get(t, b, "key"); return err })
	same(t, "the object of the lost peer", must(u.get(t, b, "key"))(t), data)
	c.Kill(c.Peers[1])
	refused(u.put(t, b, "key", nil))(t, "StatusCode: 503")
	c.Kill(c.Peers[0])
}
