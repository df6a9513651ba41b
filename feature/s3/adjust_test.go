package s3

import (
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing/iotest"
)

// These tests cover behaviour that differs from versitygw's own.

const wantsSize = "X-Amz-Object-Attributes: ObjectSize"

func testPolicyReplacesGrants(c caller) {
	bob, other := c.as(c.bob), c.as(c.bob).withNewBucket("-of-bob")
	c.put("a", hello)
	for _, grant := range []string{"X-Amz-Grant-Full-Control: id=bob",
		"X-Amz-Acl: public-read-write"} {
		c.do("DELETE ?policy").is(204)
		c.do("PUT ?acl", grant).is(200)
		other.do("PUT /copy", "X-Amz-Copy-Source: "+c.bucket+"/a").is(200)
		c.setPolicy(rule("Allow", "bob", "GetObject", "/shared/*"))
		for _, line := range []string{"GET", "GET /a", "PUT /a", "DELETE /a", "GET ?acl"} {
			bob.do(line).denied()
		}
		other.do("PUT /copy", "X-Amz-Copy-Source: "+c.bucket+"/a").denied()
	}
	c.do("GET ?acl").lists("Permission", "FULL_CONTROL READ WRITE")
	c.anonymous().do("GET /a").shows(200, hello)
	c.anonymous().do("GET ?acl").denied()
}

func testGrantedActions(c caller) {
	c = c.withNewBucket("-locks", "X-Amz-Bucket-Object-Lock-Enabled: true")
	bob, anybody := c.as(c.bob), c.anonymous()
	c.put("a", hello)
	c.do("PUT ?acl", "X-Amz-Grant-Read: id=bob").is(200)
	for _, line := range []string{"GET ?location", "GET ?versioning", "GET /a?tagging"} {
		bob.do(line).is(200)
	}
	bob.do("GET ?policy").fails(404, "NoSuchBucketPolicy")
	bob.do("GET ?policyStatus").fails(404, "NoSuchBucketPolicy")
	for _, line := range []string{"GET ?acl", "GET ?lifecycle", "DELETE /a?tagging"} {
		bob.do(line).denied()
	}

	c.do("PUT ?acl", "X-Amz-Grant-Write: id=bob").is(200)
	bob.do("DELETE /b?versionId=" + bob.put("b", hello, "X-Amz-Tagging: k=v").version()).is(204)
	bob.do("DELETE /b?uploadId=" + bob.do("POST /b?uploads").texts("UploadId")).is(204)
	bob.do("GET /a").denied()

	c.do("PUT ?acl", "X-Amz-Grant-Full-Control: id=bob").is(200)
	bob.do("GET ?lifecycle").is(404)
	locked := c.put("locked", hello, "X-Amz-Object-Lock-Mode: GOVERNANCE",
		"X-Amz-Object-Lock-Retain-Until-Date: 2100-01-01T00:00:00Z").version()
	bob.do("DELETE /locked?versionId="+locked, bypassHeader+": true").is(403)

	c.do("PUT ?acl", "X-Amz-Acl: public-read-write").is(200)
	version := anybody.put("c", hello, "X-Amz-Tagging: k=v").version()
	anybody.send("PUT /c?tagging", element("Tagging", element("TagSet"))).denied()
	anybody.do("DELETE /c?versionId=" + version).is(204)
}

// testWriteGrantLeavesTheBucket checks that a writer can neither open the bucket, nor end the
// protection of its objects.
func testWriteGrantLeavesTheBucket(c caller) {
	bob, owned := c.as(c.bob), element("Rule", element("ObjectOwnership", "BucketOwnerEnforced"))
	for _, grant := range []string{"X-Amz-Grant-Write: id=bob", "X-Amz-Acl: public-read-write"} {
		c.do("PUT ?acl", grant).is(200)
		for line, body := range map[string]string{
			"PUT ?policy": policyWith(rule("Allow", "bob", "GetObject", "/*")),
			"PUT ?website": element("WebsiteConfiguration",
				element("IndexDocument", element("Suffix", "index.html"))),
			"PUT ?versioning": element("VersioningConfiguration", element("Status", "Suspended")),
			"PUT ?object-lock": element("ObjectLockConfiguration",
				element("ObjectLockEnabled", "Enabled")),
			"PUT ?ownershipControls": element("OwnershipControls", owned),
			"DELETE ?policy":         "", "DELETE ?website": "", "DELETE ?ownershipControls": "",
			"DELETE": "",
		} {
			bob.send(line, body).denied()
		}
		bob.put("a", hello)
		bob.do("DELETE /a").is(204)
	}
}

func testVersionRights(c caller) {
	c.setVersioning("Enabled").is(200)
	old, latest := c.put("a", "old").version(), c.put("a", "latest").version()
	c.do("GET /a?versionId=").shows(200, "latest")
	c.setPolicy(rule("Allow", "*", "GetObjectVersion", "/*"))
	c.anonymous().do("GET /a?versionId=" + old).denied()
	c.anonymous().do("GET /a?versionId=&versionId=" + old).denied()

	c.setPolicy(rule("Allow", "bob", "PutObject", "/*"), rule("Allow", "bob", "GetObjectVersion", "/*",
		fmt.Sprintf(`,"Condition":{"StringEquals":{"s3:VersionId":%q}}`, old)))
	bob := c.as(c.bob)
	bob.do("PUT /b", "X-Amz-Copy-Source: /BUCKET/a?versionId="+old).is(200)
	bob.do("PUT /b?versionId="+old, "X-Amz-Copy-Source: BUCKET/a?versionId="+latest).denied()

	c.do("DELETE /a?versionId="+old, `If-Match: "other"`).is(412)
	c.do("DELETE /a?versionId="+old, `If-Match: "*"`).is(204)
}

func testAttributeRights(c caller) {
	c.setVersioning("Enabled").is(200)
	version := c.put("open/a", hello).version()
	c.put("closed", hello)
	c.anonymous().do("GET /open/a?attributes", wantsSize).denied()
	c.setPolicy(rule("Allow", "*", "GetObjectAttributes", "/open/*"))
	for _, who := range []caller{c.as(c.bob), c.anonymous()} {
		who.do("GET /open/a?attributes", wantsSize).lists("ObjectSize", fmt.Sprint(len(hello)))
		who.do("GET /open/a?attributes&versionId="+version, wantsSize).denied()
		who.do("GET /closed?attributes", wantsSize).denied()
		who.do("GET /open/a").denied()
	}
	wrong := c.ann
	wrong.Secret = "another secret"
	c.as(wrong).do("GET /open/a?attributes", wantsSize).fails(403, "SignatureDoesNotMatch")
}

func testLockedUploads(c caller) {
	c = c.withNewBucket("-locks", "X-Amz-Bucket-Object-Lock-Enabled: true")
	c.send("PUT ?object-lock", element("ObjectLockConfiguration",
		element("ObjectLockEnabled", "Enabled"), element("Rule", element("DefaultRetention",
			element("Mode", "GOVERNANCE"), element("Days", "1"))))).is(200)
	c.put("a", hello, "X-Amz-Object-Lock-Legal-Hold: ") // and no checksum
	c.send("PUT /a", hello, "Content-Md5: 1B2M2Y8AsgTpgAmY7PhCfg==").fails(400, "BadDigest")

	const hold = "X-Amz-Object-Lock-Legal-Hold: ON"
	uploads := rule("Allow", "*", "PutObject", "/*")
	c.setPolicy(uploads)
	c.anonymous().put("b", hello)
	c.do("GET /b?retention").is(200, "<Retention", "GOVERNANCE")
	c.anonymous().send("PUT /c", hello, hold).denied()
	c.setPolicy(uploads, rule("Allow", "*", "PutObjectLegalHold", "/*"))
	c.anonymous().put("c", hello, hold)
	c.do("HEAD /c").is(200, hold)
}

func testLenientRequests(c caller) {
	for _, key := range []string{"./a", "a/../b", "a/./b%25", "why%3F"} {
		c.put(key, key)
		c.do("GET /"+key).shows(200, key)
	}
	for _, key := range []string{".", "x/..", "../x", "x/../../y"} {
		c.send("PUT /"+key, hello).is(400)
		c.postForm(c.signedFields(`["starts-with","$key",""]`), key, "a", hello).is(400)
	}
	c.do("PUT /copy", "X-Amz-Copy-Source: BUCKET/why?").is(200)
	c.do("GET ?max-keys=1&start-after=x&continuation-token=x").lists("NextMarker|Key", "./a ./a")
	c.do("GET /copy", "If-Unmodified-Since: 2020-01-01T00:00:00Z").is(412)
	c.send("POST ?delete", element("Delete")).is(200, "<DeleteResult")
	c.put("tagged", hello, "X-Amz-Tagging: a=&b=&c=&d=&e=&f=&g=&h=&i=&j=&k=")
	c.do("HEAD /tagged").is(200, "X-Amz-Tagging-Count: 11")

	rules := element("CORSConfiguration", element("CORSRule", element("AllowedOrigin", "*"),
		element("AllowedMethod", "GET"), element("ExposeHeader", "*")))
	c.as(c.bob).send("PUT ?cors", rules).denied()
	c.send("PUT ?cors", rules).is(200)
	c.do("GET ?cors").lists("ExposeHeader", "*")
	c.send("PUT ?cors", strings.Replace(rules, "GET", "FETCH", 1)).is(400)
}

func testLargePolicies(c caller) {
	var statements []string
	for i := range 210 {
		statements = append(statements, rule("Allow", "bob", "GetObject", fmt.Sprintf("/%d/*", i)))
	}
	c.setPolicy(statements...)
	c.as(c.bob).do("GET /209/a").fails(404, "NoSuchKey")
	c.send("PUT ?policy", policyWith(append(statements, rule("Allow", "nobody", "*", "/*"))...)).
		fails(400, malformedPolicy)

	// versitygw refuses this body before it authorizes the request.
	padded := strings.Repeat(" ", 300<<10) + policyWith(rule("Allow", "bob", "*", "/*"))
	c.as(c.bob).send("PUT ?policy", padded, "Origin: https://example.org").is(400)
	c.as(c.bob).do("GET /a").denied()
}

// versitygw does not read the body of a setting that it does not implement.
func testSignedSettings(c caller) {
	block := element("PublicAccessBlockConfiguration", element("BlockPublicAcls", "true"))
	c.send("PUT ?publicAccessBlock", block, payloadHeader+": "+strings.Repeat("0", 64)).
		fails(400, "XAmzContentSHA256Mismatch")
	c.do("GET ?publicAccessBlock").is(404)
}

// versitygw reads from the connection after a body has failed.
func testFailedBody(c caller) {
	c.setPolicy(rule("Allow", "*", "PutObject", "/*"))
	r := c.anonymous().request("PUT /a", "")
	r.Body, r.ContentLength = io.NopCloser(io.MultiReader(strings.NewReader(hello),
		iotest.ErrReader(io.ErrUnexpectedEOF))), 100
	w := httptest.NewRecorder()
	c.Handler().ServeHTTP(w, r)
	response{c.t, "PUT /a", w.Code, w.Header(), w.Body.String()}.fails(400, "IncompleteBody")
}

func testAdjustedForms(c caller) {
	const conditions = `{"key":"a"},["content-length-range",1,20],` +
		`{"x-amz-server-side-encryption":"AES256"},["starts-with","$x-amz-meta-date",""]`
	for _, padding := range []int{0, 40 << 10} {
		fields := c.signedFields(conditions)
		date := fields["x-amz-date"]
		fields["x-amz-meta-date"], fields["x-ignore-padding"] = date, strings.Repeat("x", padding)
		c.postForm(fields, "a", "a", hello).denied()
		fields["x-amz-server-side-encryption"] = "AES256"
		c.postForm(fields, "a", "a", "\n"+date).is(204)
		c.do("GET /a").shows(200, "\n"+date).is(200, "AES256", "X-Amz-Meta-Date: "+date)
		c.postForm(fields, "b", "a", hello).denied()
		c.postForm(fields, "a", "a", strings.Repeat("x", 21)).fails(400, "EntityTooLarge")
		c.postForm(fields, "a", "a", "").fails(400, "EntityTooSmall")
		fields["x-amz-meta-unsigned"] = "x"
		c.postForm(fields, "a", "a", hello).denied()
	}
}
