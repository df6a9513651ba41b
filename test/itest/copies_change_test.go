package itest

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// holdersOf returns the sorted IDs of the peers that a pin lists.
func (c *Cluster) holdersOf(cid string) []string {
	c.t.Helper()
	pin, err := c.running()[0].Allocation(cid)
	c.must(nil, err)
	return slices.Sorted(slices.Values(clusterapi.PeersToStrings(pin.Allocations)))
}

// awaitCopies waits until exactly n peers hold each kind of content.
func (c *Cluster) awaitCopies(n int, groups ...kinds) {
	c.t.Helper()
	for _, group := range groups {
		for kind, cid := range group {
			Eventually(c.t, 2*time.Minute, func() error {
				if err := c.Peers[0].PinnedOn(cid, n); err != nil {
					return fmt.Errorf("%s: %w", kind, err)
				}
				return nil
			})
		}
	}
}

// awaitBlocksOn waits until exactly n peers have the root block of each kind after a collection.
func (c *Cluster) awaitBlocksOn(n int, all kinds) {
	c.t.Helper()
	Eventually(c.t, 2*time.Minute, func() error {
		copies := make(map[string]int)
		for _, p := range c.Peers {
			if err := p.collect(); err != nil {
				return err
			}
			for kind, cid := range all {
				if p.hasDAG(cid) == nil {
					copies[kind]++
				}
			}
		}
		for kind := range all {
			if copies[kind] != n {
				return fmt.Errorf("%d peers have the blocks of %s, want %d", copies[kind], kind, n)
			}
		}
		return nil
	})
}

// changingCopies is a cluster of five peers with each kind of content.
type changingCopies struct {
	*Cluster
	user *commandLine
	s3   *s3.Client

	followers    kinds // of the cluster's default
	bucket, name kinds // of the bucket "own" with its website, and of the name "site"
	fixed        kinds // with four copies
}

// One command changes the copies of all content that has no number of its own.
func TestCopiesChange(t *testing.T) {
	t.Parallel()
	c := changingCopies{Cluster: Start(t, "--peers", "5")}
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.knowsFreeSpace(5, 0) })
	}
	user, key := c.asAdmin()
	c.user, c.s3 = user, s3Client(c.Peers[0].S3, key)
	c.must(c.Peers[0].post("/replication", `{"balance": false}`))

	c.followers = c.makePins()
	maps.Copy(c.followers, c.makeBucket(c.s3, "plain"))
	maps.Copy(c.followers, c.makeName("page"))
	c.bucket, c.name = c.makeBucket(c.s3, "own"), c.makeName("site")
	c.bucket["a website"] = c.publishBucket(c.s3, "own")
	c.fixed = c.makeFixedPin(4)

	c.user.must("copies", "2")
	c.awaitCopies(2, c.followers, c.bucket, c.name)
	c.awaitBlocksOn(2, c.followers)
	c.checkRefusals()
	c.checkVersionsStayTogether(key)
	c.checkOwnNumbers()
	c.checkRestore()

	c.must(c.Peers[1].post("/replication", `{"copies": {"min": -1, "max": -1}}`))
	c.user.expect(0, "all, the cluster's default", "copies", "default", "--bucket", "own")
	c.user.must("copies", "default", "--name", "renamed")
	c.awaitCopies(5, c.followers, c.bucket, c.name)
	c.awaitCopies(4, c.fixed)
	c.checkNumbersGoWithResources()
}

func (c changingCopies) checkRefusals() {
	c.user.expect(2, "add peers first", "copies", "6", "--bucket", "own")
	c.user.expect(2, "is empty", "copies", "1", "--bucket", "")
	c.user.expect(2, "needs --bucket or --name", "copies", "default")
	p := c.Peers[0]
	tenant := p.As(mustToken(c.t, p, `"add", "pin"`))
	for _, refused := range []struct {
		by         *Peer
		path, body string
		status     int
	}{
		{p, "/buckets/own/copies", `{}`, 400},
		{p, "/buckets/own/copies", `{"min": 3, "max": 2}`, 400},
		{p, "/buckets/missing/copies", `{"min": 1, "max": 1}`, 404},
		{p, "/names/site", `{"copies": {"min": 6, "max": 6}}`, 400},
		{p, "/names/site", `{"copies": {"max": 2}}`, 400},
		{p, "/names/missing", `{"copies": {"min": 1, "max": 1}}`, 404},
		{tenant, "/buckets/own/copies", `{"min": 1, "max": 1}`, 404},
		{tenant, "/names/site", `{"copies": {"min": 1, "max": 1}}`, 403},
	} {
		if _, err := refused.by.post(refused.path, refused.body); !isStatus(err, refused.status) {
			c.t.Errorf("%s to %s: %v, want %d", refused.body, refused.path, err, refused.status)
		}
	}
}

// checkVersionsStayTogether publishes ten versions in each way, through all peers in turn.
func (c changingCopies) checkVersionsStayTogether(key api.S3Key) {
	byCID := func(name, query string, uploaded bool) func(*Peer, string) string {
		return func(p *Peer, text string) string {
			cid := p.mustAdd(c.t, []byte(text), query)
			c.changeName(p, name, api.NameRequest{Cid: cid, Uploaded: uploaded})
			return cid
		}
	}
	c.must(c.s3.CreateBucket(c.t.Context(), &s3.CreateBucketInput{Bucket: new("synced")}))
	for way, publish := range map[string]func(*Peer, string) string{
		"an upload":    byCID("uploaded", "expire-in=1h", true),
		"a CID":        byCID("unpinned", "pin=false", false),
		"a pinned CID": byCID("pinned", "", false),
		"a bucket": func(p *Peer, text string) string {
			c.putObject(s3Client(p.S3, key), "synced", "index.html", text)
			return c.publishBucket(s3Client(p.S3, key), "synced")
		},
	} {
		var first []string
		for n := range 10 {
			holders := c.holdersOf(publish(c.Peers[n%5], fmt.Sprint("version ", n, " from ", way)))
			if n == 0 {
				first = holders
			}
			if len(holders) != 2 || !slices.Equal(holders, first) {
				c.t.Errorf("version %d from %s is on %s, and the first on %s", n, way, holders, first)
			}
		}
	}
}

// checkOwnNumbers gives the bucket one copy, the name four, and everything else three.
func (c changingCopies) checkOwnNumbers() {
	p := c.Peers[1]
	c.user.expect(0, "with one copy", "copies", "1", "--bucket", "own")
	c.user.must("copies", "4", "--name", "site")
	c.must(p.post("/replication", `{"copies": {"min": 3, "max": 3}}`))

	c.changeName(p, "site", api.NameRequest{Label: "renamed"})
	c.must(p.post("/access/users", `{"name": "heir", "password": "the password of heir", `+
		`"scopes": ["add", "pin"]}`))
	c.changeName(p, "site", api.NameRequest{Account: "heir"})
	c.must(p.post("/buckets/own/give", `{"account": "heir"}`))
	c.must(p.post("/access/accounts/heir/give", `{"to": "cluster"}`))
	c.bucket["a later object"] = c.putObject(c.s3, "own", "later", "a later object")
	var snapshot api.Bucket
	p.postFor(c.t, "/buckets/own/snapshot", "", &snapshot)
	c.awaitCopies(1, c.bucket, kinds{"a snapshot": snapshot.Cid})
	c.awaitCopies(4, c.name)
	c.awaitCopies(3, c.followers)

	for url, want := range map[string]string{
		"/buckets":                  `"copies":{"min":1,"max":1}`,
		"/names":                    `"copies":{"min":4,"max":4}`,
		"/audit":                    "set the copies of the bucket own to 1",
		"/audit?limit=1000":         "set the copies of site to 4",
		p.API + "/ui/buckets/own":   "Copies of this bucket: 1 peer",
		p.API + "/ui/names/renamed": `id="own-copies">4 peers`,
	} {
		if got, err := p.Do(http.MethodGet, url); err != nil || !strings.Contains(string(got), want) {
			c.t.Errorf("%s lacks %s: %s, %v", url, want, got, err)
		}
	}
}

// checkRestore checks that a backup brings all numbers back, and has no records of the members.
func (c changingCopies) checkRestore() {
	p := c.Peers[0]
	file, err := p.Do(http.MethodGet, "/backup")
	c.must(nil, err)
	if bytes.Contains(file, []byte(`"value":"member/`)) {
		c.t.Error("the backup has records of the members")
	}
	c.must(p.post("/replication", `{"copies": {"min": 2, "max": 2}}`))
	c.must(p.Do(http.MethodDelete, "/buckets/own/copies"))
	c.must(nil, p.restore(file, "?force=true"))
	c.user.expect(0, "Copies  3", "copies")
	c.user.expect(0, "Copies  1", "copies", "--bucket", "own")
}

func (c changingCopies) checkNumbersGoWithResources() {
	p, ctx, bucket := c.Peers[0], c.t.Context(), new("brief")
	c.must(c.s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket}))
	c.must(p.post("/buckets/brief/copies", `{"min": 2, "max": 2}`))
	c.awaitCopies(2, kinds{"a later website": c.publishBucket(c.s3, *bucket)})
	c.must(c.s3.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: bucket}))
	c.must(p.Do(http.MethodDelete, "/names/brief"))
	file, err := p.Do(http.MethodGet, "/backup")
	if err != nil || bytes.Contains(file, []byte(`"value":"policy/of/`)) {
		c.t.Errorf("the number of a removed bucket or name is still stored, %v", err)
	}
}
