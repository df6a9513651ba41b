package itest

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
)

// sharedName is the key and the content of a shared object.
const sharedName = "salary-of-kim"

// share creates a link in the console, and returns its ID and its address on any gateway.
func (c *Cluster) share(p *Peer, bucket string) (id, address string) {
	c.t.Helper()
	form := url.Values{"do": {"share"}, "key": {sharedName}, "lifetime": {"1h"}}
	page, err := p.send(http.MethodPost, p.API+"/ui/buckets/"+bucket,
		strings.NewReader(form.Encode()), "application/x-www-form-urlencoded")
	found := regexp.MustCompile(`/_underlay/share/(\w+)\?token=\w+`).FindSubmatch(page)
	if found == nil {
		c.t.Fatalf("got no link: %v\n%s", err, page)
	}
	return string(found[1]), string(found[0])
}

// expectLink requests a link from the gateways of some peers, without a credential.
func expectLink(t *testing.T, address string, status int, peers ...*Peer) {
	t.Helper()
	for _, p := range peers {
		resp, err := p.As("").http.Get(p.Gateway + address)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		caching := resp.Header.Get("Cache-Control")
		if err != nil || resp.StatusCode != status || caching != "private, no-store" ||
			strings.Contains(string(body), sharedName) != (status == http.StatusOK) {
			t.Errorf("%s: got %d, %s, %q, %v; want %d", p.Name, resp.StatusCode, caching, body, err, status)
		}
	}
}

// Every peer serves a link until it is revoked, and a peer without a leader does not.
func TestShareLinks(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "log: {level: debug}\n")
	first, last := c.Peers[0], c.Peers[2]
	c.must(first.send(http.MethodPut, "/access/tenants", strings.NewReader(`{"on": true}`), ""))
	_, token, err := first.MakeToken("ann", `"add","pin"`)
	c.must(nil, err)
	ann, bob := c.Peers[1].As(token), first.As(mustToken(t, first, `"add","pin"`))
	var key api.S3Key
	first.postFor(t, "/access/s3keys", `{"for": "ann"}`, &key)
	api := s3Client(first.S3, key)
	c.must(api.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("papers")}))
	c.putObject(api, "papers", sharedName, sharedName)
	logged := make(map[*Peer]int) // the S3 API has the name in its paths
	for _, p := range c.Peers {
		logged[p] = len(p.log(t))
	}

	id, address := c.share(ann, "papers")
	_, lasting := c.share(ann, "papers")
	expectConsoleKeys(t, c, first)
	expectAccountsOfConsoleKeys(t, c, first)
	expectLink(t, address, http.StatusOK, c.Peers...)
	const object = "/ui/buckets/papers/object?key=" + sharedName
	if got, err := ann.Do(http.MethodGet, ann.API+object); string(got) != sharedName {
		t.Errorf("download in the console: got %q, %v", got, err)
	}
	for _, line := range []string{"GET /ui/buckets/papers", "GET " + object,
		"POST /ui/buckets/papers?do=unshare&id=" + id, "POST /ui/buckets/papers?do=share"} {
		method, path, _ := strings.Cut(line, " ")
		if _, err := bob.Do(method, bob.API+path); err == nil ||
			!strings.Contains(err.Error(), "no such bucket") {
			t.Errorf("%s by another account: got %.200v, want no such bucket", line, err)
		}
	}
	c.Pause(last)
	Eventually(t, time.Minute, func() error { return health(c.Peers[1]) })
	Eventually(t, time.Minute, func() error { // the paused peer may have been the leader
		_, err := ann.Do(http.MethodPost, ann.API+"/ui/buckets/papers?do=unshare&id="+id)
		if err != nil && strings.Contains(err.Error(), "no such link") { // an earlier try got through
			return nil
		}
		return err
	})
	c.Resume(last)
	if got, err := last.Fetch(address); err == nil {
		t.Errorf("a peer that missed the revocation served %q", got)
	}
	c.AwaitReady(c.Peers...)
	expectLink(t, address, http.StatusNotFound, c.Peers...)

	c.Stop(last)
	last.flags = append(last.flags, "--edge=true")
	c.RestartReady(last)
	expectLink(t, lasting, http.StatusOK, c.Peers...)
	expectNoTrace(t, c, logged, id, lasting)
	c.KillAll(first, c.Peers[1])
	expectLink(t, lasting, http.StatusServiceUnavailable, last)
	c.RestartReady(first, c.Peers[1])
}

// expectConsoleKeys creates and revokes each kind of key for the bucket papers in the console.
func expectConsoleKeys(t *testing.T, c *Cluster, p *Peer) {
	var bucket api.Bucket
	c.must(nil, p.get("/buckets/papers", &bucket))
	for may, want := range map[string]string{"buckets": "private false false 2",
		"objects": " true false 2", "keep": " true true 2", "read": " false false 1"} {
		c.postForm(p, "/ui/admin/keys",
			url.Values{"name": {may}, "may": {may}, "kind": {"private"}, "bucket": {"papers"}})
		var keys []api.Grant
		c.must(nil, p.get("/access/s3keys", &keys))
		key := keys[len(keys)-1]
		got := fmt.Sprintf("%s %t %t %d", key.Kind, key.ObjectsOnly, key.NoDelete, len(key.Scopes))
		if len(keys) != 2 || got != want || key.Account != bucket.Account || key.Bucket != "papers" {
			t.Errorf("%s: got the keys %+v, want a second one with %q", may, keys, want)
		}
		c.postForm(p, "/ui/admin/keys/revoke", url.Values{"id": {key.ID}})
	}
}

// expectNoTrace checks that the audit log has a link, and that nothing has its token or its object.
func expectNoTrace(t *testing.T, c *Cluster, logged map[*Peer]int, id, address string) {
	_, token, _ := strings.Cut(address, "=")
	read := func(p *Peer, path string) string {
		body, err := p.Do(http.MethodGet, p.API+path)
		c.must(nil, err)
		return string(body)
	}
	for _, p := range c.Peers {
		audit := read(p, "/audit?no-pins=true")
		for _, verb := range []string{"create", "revoke"} {
			if !strings.Contains(audit, verb+" the share link "+id) {
				t.Errorf("%s: the audit log lacks %q:\n%s", p.Name, verb, audit)
			}
		}
		for what, text := range map[string]string{"audit log": audit, "log": p.log(t)[logged[p]:],
			"metrics": read(p, "/metrics")} {
			for line := range strings.Lines(text) {
				if strings.Contains(line, token) ||
					strings.Contains(line, sharedName) && !strings.Contains(line, "server=s3") {
					t.Errorf("%s: the %s has %s", p.Name, what, line)
				}
			}
		}
	}
}

// expectAccountsOfConsoleKeys checks that a key without a bucket reaches the private files of an
// account only if the form names that account. Having the account's name is not enough.
func expectAccountsOfConsoleKeys(t *testing.T, c *Cluster, p *Peer) {
	var operator api.S3Key
	p.postFor(t, "/access/s3keys", `{}`, &operator)
	own := s3Client(p.S3, operator)
	c.must(own.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("own")}))
	c.putObject(own, "own", sharedName, sharedName)
	for _, row := range []struct{ name, may, account, reads string }{
		{"nas", "buckets", "", ""}, {"viewer", "read", "", ""},
		{"chosen", "read", api.OperatorID, "own"}, {"hers", "read", "ann", "papers"},
		{"ann", "buckets", "", ""},
	} {
		form := url.Values{"name": {row.name}, "may": {row.may}, "for": {row.account}}
		page, err := p.send(http.MethodPost, p.API+"/ui/admin/keys", strings.NewReader(form.Encode()),
			"application/x-www-form-urlencoded")
		found := regexp.MustCompile(`KEY_ID=(\w+)\s+export \w+=(\w+)`).FindSubmatch(page)
		if found == nil || strings.Contains(string(page), "no-buckets") != (row.name == "viewer") {
			t.Fatalf("%+v: got no key, or a wrong notice: %v\n%s", row, err, page)
		}
		key := operator
		key.ID, key.Secret = string(found[1]), string(found[2])
		for _, bucket := range []string{"own", "papers"} {
			_, err := s3Client(p.S3, key).HeadObject(t.Context(),
				&s3.HeadObjectInput{Bucket: &bucket, Key: new(sharedName)})
			if (err == nil) != (bucket == row.reads) {
				t.Errorf("%+v: reading in %s: got the error %v", row, bucket, err)
			}
		}
	}
}
