package s3

import (
	"fmt"
	"maps"
	"net/url"
	"strings"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// linkFrom presigns the line of a request, which must have a question mark.
func (c caller) linkFrom(region, line string) string {
	c.t.Helper()
	r := c.anonymous().request(line+"&X-Amz-Expires=600", "")
	r.Header = nil
	signed, _, err := signerOfS3().PresignHTTP(c.t.Context(), c.credentials(), r, "UNSIGNED-PAYLOAD",
		"s3", region, time.Now())
	testkit.Must(c.t, err)
	target, _, _ := strings.Cut(line, "?")
	_, query, _ := strings.Cut(signed, "?")
	return target + "?" + query
}

// follow sends a request by a link of the caller.
func (c caller) follow(line, body string, headers ...string) response {
	c.t.Helper()
	return c.anonymous().send(c.linkFrom(testRegion, line), body, headers...)
}

func queryOf(values map[string]string) string {
	query := make(url.Values)
	for name, value := range values {
		query.Set(name, value)
	}
	return query.Encode()
}

// carriers returns the ways to upload hello with x-amz-* values.
func (c caller) carriers() map[string]func(key string, values map[string]string) response {
	return map[string]func(string, map[string]string) response{
		"header": func(key string, values map[string]string) response {
			var headers []string
			for name, value := range values {
				headers = append(headers, name+": "+value)
			}
			return c.send("PUT /"+key, hello, headers...)
		},
		"query": func(key string, values map[string]string) response {
			return c.send("PUT /"+key+"?"+queryOf(values), hello)
		},
		"link": func(key string, values map[string]string) response {
			return c.follow("PUT /"+key+"?"+queryOf(values), hello)
		},
		"form": func(key string, values map[string]string) response {
			conditions := `{"success_action_status":"200"},["starts-with","$key",""]`
			for name, value := range values {
				conditions += fmt.Sprintf(",{%q:%q}", name, value)
			}
			fields := c.signedFields(conditions)
			maps.Copy(fields, values)
			fields["success_action_status"] = "200"
			return c.postForm(fields, key, "file", hello)
		},
	}
}

func testCarriers(c caller) {
	c = c.withNewBucket("-locked", "X-Amz-Bucket-Object-Lock-Enabled: true")
	type values = map[string]string
	const mode, until = "x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date"
	later := time.Now().UTC().Add(time.Hour).Format(time.RFC3339)
	rows := []struct {
		values values
		status int
		want   string // in the response to a refused upload, or to HEAD
		action string // that a policy can deny
	}{
		{values{"x-amz-meta-owner": "Ann  é+&"}, 200, "X-Amz-Meta-Owner: Ann  é+&", ""},
		{values{"X-Amz-Tagging": "a=b&c=d"}, 200, "X-Amz-Tagging-Count: 2", "PutObjectTagging"},
		{values{mode: "GOVERNANCE", until: later}, 200, "Lock-Mode: GOVERNANCE", "PutObjectRetention"},
		{values{"x-amz-object-lock-legal-hold": "ON"}, 200, "Legal-Hold: ON", "PutObjectLegalHold"},
		{values{"x-amz-acl": "private"}, 200, helloTag, "PutObjectAcl"},
		{values{"x-amz-grant-read": "id=bob"}, 200, helloTag, "PutObjectAcl"},
		{values{"x-amz-website-redirect-location": "/b"}, 200, "Redirect-Location: /b", ""},
		{values{"x-amz-server-side-encryption": "AES256"}, 200, "Side-Encryption: AES256", ""},
		{values{mode: "GOVERNANCE"}, 400, "InvalidArgument", ""},
		{values{"x-amz-checksum-crc32": "AAAAAA=="}, 400, "BadDigest", ""},
		{values{"x-amz-expected-bucket-owner": "bob"}, 403, "AccessDenied", ""},
		{values{"x-amz-server-side-encryption": "aws:kms"}, 501, "NotImplemented", ""},
		{values{"x-amz-server-side-encryption-customer-key": "a"}, 501, "NotImplemented", ""},
	}
	for i, row := range rows {
		for way, upload := range c.carriers() {
			key := fmt.Sprint(way, i)
			if got := upload(key, row.values); row.status == 200 {
				got.is(200)
				c.do("HEAD /"+key).is(200, row.want)
			} else {
				got.is(row.status, row.want)
				c.do("HEAD /" + key).is(404)
			}
		}
	}
	for _, row := range rows {
		if row.action == "" {
			continue
		}
		c.setPolicy(rule("Allow", "bob", "*", "/*"), rule("Deny", "*", row.action, "/no/*"))
		for _, who := range []caller{c, c.as(c.bob)} {
			for _, upload := range who.carriers() {
				upload("no/a", row.values).denied()
				upload("no/a", nil).is(200)
				upload("yes/a", row.values).is(200)
			}
			who.follow("POST /no/a?uploads&"+queryOf(row.values), "").denied()
			who.follow("PUT /no/a?x-amz-copy-source="+c.bucket+"/yes/a&"+queryOf(row.values), "").denied()
		}
	}
}

func testLinkParameters(c caller) {
	c.put("source", hello)
	source := "x-amz-copy-source=" + c.bucket + "/source"
	c.follow("PUT /a%20%2B%25?"+source, "").is(200, "CopyObjectResult")
	c.follow("GET /a%20%2B%25?x-amz-checksum-mode=ENABLED&response-content-type=a%20b%2Bc", "",
		`Cookie: a="b";c`).shows(200, hello).is(200, "X-Amz-Checksum-", "Content-Type: a b+c")
	c.follow("PUT /b?x-amz-copy-source-if-match=other&"+source, "").fails(412, "PreconditionFailed")

	id := c.follow("POST /parts?uploads&x-amz-meta-a=b", "").is(200).texts("UploadId")
	part := "PUT /parts?partNumber=1&uploadId=" + id
	c.follow(part+"&x-amz-copy-source-range=bytes%3D0-1&"+source, "").is(200, "CopyPartResult")
	const placeholder = "&x-amz-sdk-checksum-algorithm=CRC32&x-amz-checksum-crc32=AAAAAA%3D%3D"
	c.follow(part+placeholder, hello).is(200)
	c.follow("POST /parts?uploadId="+id, element("CompleteMultipartUpload",
		element("Part", element("PartNumber", "1"), element("ETag", helloTag)))).is(200)
	c.do("GET /parts").shows(200, hello).is(200, "X-Amz-Meta-A: b")
	c.follow("PUT /js?X-Amz-Content-Sha256=UNSIGNED-PAYLOAD&x-id=PutObject"+placeholder, hello).is(200)
	c.follow("PUT /go?X-Amz-Sdk-Checksum-Algorithm=CRC32", hello).is(200)

	link := c.linkFrom(testRegion, "PUT /b?x-amz-meta-a=b")
	for _, changed := range []string{link + "&x-amz-tagging=a%3Db", link + "&" + source,
		strings.Replace(link, "meta-a=b", "meta-a=c", 1), strings.Replace(link, "/b", "/c", 1)} {
		c.anonymous().do(changed).fails(403, "SignatureDoesNotMatch")
	}
	c.anonymous().do(link, "X-Amz-Tagging: a=b").is(403, "not signed")
	c.anonymous().do("PUT /b?x-amz-meta-a=b").denied()
	c.as(c.bob).follow("PUT /b?x-amz-meta-a=b", hello).denied()
	for _, query := range []string{"x-amz-meta-a=b%0Ac", "x-amz-meta-a%20b=c",
		"x-amz-acl=private&X-Amz-Acl=public-read"} {
		c.follow("PUT /b?"+query, hello).fails(400, "InvalidArgument")
	}
	c.send("PUT /b?x-amz-meta-a=b", hello, "X-Amz-Meta-A: c").fails(400, "InvalidArgument")
	c.follow("PUT /b?x-amz-content-sha256="+strings.Repeat("0", 64), hello).is(400, "Mismatch")
	c.do("HEAD /b").is(404)

	c.setPolicy(rule("Allow", "*", "PutObject", "/*"))
	c.anonymous().send("PUT /b?x-amz-meta-a=b", hello, "X-Amz-Acl: private").is(200)
	c.do("HEAD /b").is(200, "X-Amz-Meta-A: b")
	c.anonymous().send("PUT /b?x-amz-tagging=a%3Db", hello).denied()
	c.as(c.bob).follow("PUT /b?"+source, "").denied()
}
