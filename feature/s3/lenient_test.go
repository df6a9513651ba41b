package s3

import (
	"net/http"
	"strings"
	"time"
)

// These tests cover requests that versitygw refuses, and the peer serves.

// batchOf returns the body of DeleteObjects. Each entry has the elements of one object.
func batchOf(entries ...string) string {
	return element("Delete", element("Object", strings.Join(entries, "</Object><Object>")))
}

func testVersionsWithETags(c caller) {
	c = c.withNewBucket("-locks", "X-Amz-Bucket-Object-Lock-Enabled: true")
	entryOf := func(key string, put response) string {
		return element("Key", key) + element("VersionId", put.version()) +
			element("ETag", put.header.Get("ETag"))
	}
	stored := c.put("a", hello)
	a, b := entryOf("a", stored), entryOf("b", c.put("b", hello))
	locked := entryOf("locked", c.put("locked", hello, "X-Amz-Object-Lock-Mode: GOVERNANCE",
		"X-Amz-Object-Lock-Retain-Until-Date: 2100-01-01T00:00:00Z"))
	stored.header.Set("ETag", "other")
	c.send("POST ?delete", batchOf(entryOf("a", stored))).lists("Code", "PreconditionFailed")
	emptyTag := element("Key", "a") + element("ETag")
	c.send("POST ?delete", batchOf(emptyTag)).lists("Code", "PreconditionFailed")
	c.as(c.bob).send("POST ?delete", batchOf(a)).lists("Code", "AccessDenied")
	c.send("POST ?delete", batchOf(a), payloadHeader+": "+strings.Repeat("0", 64)).
		fails(400, "XAmzContentSHA256Mismatch")
	c.do("GET ?versions").lists("Key", "a b locked")

	c.send("POST ?delete", batchOf(a, locked)).lists("Key|Code", "a AccessDenied locked")
	quiet := strings.Replace(batchOf(b, locked), "<Object>", element("Quiet", "true")+"<Object>", 1)
	c.send("POST ?delete", quiet, bypassHeader+": true").lists("Key", "")
	c.do("GET ?versions").lists("Key", "")
}

func testBatchWithEmptyKey(c caller) {
	c.put("a", hello)
	batch := batchOf(element("Key"), element("Key", "/"), element("Key", "a"))
	c.as(c.bob).send("POST ?delete", batch).is(200, "!<Deleted>")
	c.send("POST ?delete", batch).is(200, "<Deleted><DeleteMarker>false</DeleteMarker><Key>a</Key>")
	c.do("HEAD /a").is(404)
}

func testDeletionDates(c caller) {
	modified := func() string {
		c.put("a", hello)
		at, _ := http.ParseTime(c.do("HEAD /a").header.Get("Last-Modified"))
		return at.Format(time.RFC3339)
	}
	const header, other = "X-Amz-If-Match-Last-Modified-Time: ", "2020-01-01T00:00:00Z"
	at := modified()
	c.do("DELETE /a", header+other).is(412)
	c.do("DELETE /a", header+at).is(204)

	at, key := modified(), element("Key", "a")
	c.send("POST ?delete", batchOf(key+element("LastModifiedTime", other))).
		lists("Code", "PreconditionFailed")
	c.send("POST ?delete", batchOf(key+element("LastModifiedTime", at))).is(200, "<Deleted>")
	c.do("HEAD /a").is(404)
}

func testBucketRegion(c caller) {
	for _, region := range []string{"eu-west-1", "garage", ""} {
		line := "GET //?bucket-region=" + region + "&prefix=" + c.bucket
		c.do(line).lists("Name", c.bucket)
		c.as(c.bob).do(line).lists("Name", "")
		c.anonymous().do(line).denied()
	}
}

func testUnusedBodies(c caller) {
	const line = "POST /a?uploads"
	wrong := c.ann
	wrong.Secret = "another secret"
	for _, body := range []string{"\n", "{}"} {
		c.send(line, body).is(200, "<UploadId>")
		c.send(line, body, payloadHeader+": "+strings.Repeat("0", 64)).
			fails(400, "XAmzContentSHA256Mismatch")
		c.as(wrong).send(line, body).fails(403, "SignatureDoesNotMatch")
		c.as(c.bob).send(line, body).denied()
		c.anonymous().send(line, body).denied()
	}
	c.do("GET ?uploads").lists("Key", "a a")
}

func testOmittedElements(c caller) {
	c = c.withNewBucket("-locks", "X-Amz-Bucket-Object-Lock-Enabled: true")
	tags := element("Tagging", element("TagSet", element("Tag", element("Key", "k"))))
	c.put("a", hello)
	for _, target := range []string{"?tagging", "/a?tagging"} {
		c.as(c.bob).send("PUT "+target, tags).denied()
		c.send("PUT "+target, tags)
		c.do("GET "+target).lists("Key|Value", "k")
	}
	fields := c.signedFields(`{"key":"form"},["starts-with","$tagging",""]`)
	fields["tagging"] = tags
	c.postForm(fields, "form", "a", hello).is(204)
	c.do("GET /form?tagging").lists("Key|Value", "k")

	lockWith := func(rule string) string {
		return element("ObjectLockConfiguration", element("ObjectLockEnabled", "Enabled"), rule)
	}
	for _, empty := range []string{"<Rule/>", "<Rule>\n</Rule>"} {
		c.send("PUT ?object-lock", lockWith(element("Rule", element("DefaultRetention",
			element("Mode", "GOVERNANCE"), element("Days", "1"))))).is(200)
		c.send("PUT ?object-lock", lockWith(empty)).is(200)
		c.do("GET ?object-lock").is(200, "!GOVERNANCE")
		c.put("b?object-lock", lockWith(empty))
		c.do("GET /b").shows(200, lockWith(empty))
	}
}
