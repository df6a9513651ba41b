package s3

import (
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// sendFrom is send with a signature for a region.
func (c caller) sendFrom(region, line, body string, headers ...string) response {
	c.t.Helper()
	r := c.request(line, body, headers...)
	testkit.Must(c.t, signerOfS3().SignHTTP(c.t.Context(), c.credentials(), r,
		r.Header.Get("X-Amz-Content-Sha256"), "s3", region, time.Now()))
	return c.roundTrip(r)
}

func located(region string, more ...string) string {
	return element("CreateBucketConfiguration", append(more, element("LocationConstraint", region))...)
}

func testRegions(c caller) {
	wrong := c.ann
	wrong.Secret = "another secret"
	for _, region := range []string{"main", "auto", "eu-west-1", "US_East", ""} {
		c.sendFrom(region, "PUT /a", hello).is(200)
		c.as(wrong).sendFrom(region, "GET /a", "").fails(403, "SignatureDoesNotMatch")
		c.anonymous().do(c.linkFrom(region, "GET /a?")).shows(200, hello)
		c.anonymous().send(c.linkFrom(region, "PUT /a?x-amz-meta-a=b"), hello).is(200)
		c.postForm(c.signedAt(time.Now(), region, `{"key":"a"}`), "a", "a", hello).is(204)
		c.sendFrom(region, "GET ?location", "").is(200, ">"+region+"</LocationConstraint>")
		if got := c.sendFrom(region, "HEAD", "").header.Get("X-Amz-Bucket-Region"); got != region {
			c.t.Errorf("HEAD for the region %q: got %q", region, got)
		}
	}
	wrong.ID = "nobody"
	c.as(wrong).sendFrom("nowhere", "GET /a", "").fails(403, "InvalidAccessKeyId")
	if c.Handler().routers.Contains("nowhere") {
		c.t.Error("a request without a key has made the peer build a router")
	}
	tags := element("Tags", element("Tag", element("Key", "k"), element("Value", "v")))
	for suffix, region := range map[string]string{"-a": "main", "-b": testRegion, "-c": ""} {
		created := c
		created.bucket += suffix
		created.send("PUT", located(region, tags), "X-Amz-Grant-Read: id=bob").is(200)
		created.do("GET ?tagging").lists("Key|Value", "k v")
		created.as(c.bob).do("GET").is(200)
	}
	c.send("PUT", located("main")).is(200)
	c.sendFrom("main", "PUT", located("main")).fails(409, "BucketAlreadyOwnedByYou")
}
