package s3

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"mime/multipart"
	"strings"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// signedFields returns the fields that sign a form with the given conditions.
func (c caller) signedFields(conditions string) map[string]string {
	return c.signedAt(time.Now(), testRegion, conditions)
}

// signedAt is signedFields for a form that is valid for a day from a time.
func (c caller) signedAt(now time.Time, region, conditions string) map[string]string {
	now = now.UTC()
	scope := []string{now.Format("20060102"), region, "s3", "aws4_request"}
	fields := map[string]string{"x-amz-algorithm": "AWS4-HMAC-SHA256",
		"x-amz-credential": c.key.ID + "/" + strings.Join(scope, "/"),
		"x-amz-date":       now.Format("20060102T150405Z")}
	for name, value := range fields {
		conditions += fmt.Sprintf(",{%q:%q}", name, value)
	}
	fields["policy"] = base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration":%q,"conditions":[{"bucket":%q},%s]}`,
		now.Add(24*time.Hour).Format(time.RFC3339), c.bucket, conditions))
	key := []byte("AWS4" + c.key.Secret)
	for _, text := range append(scope, fields["policy"]) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	fields["x-amz-signature"] = hex.EncodeToString(key)
	return fields
}

// postForm uploads a file with the fields of a form and a key.
func (c caller) postForm(fields map[string]string, key, filename, content string,
	headers ...string) response {
	c.t.Helper()
	var body strings.Builder
	form := multipart.NewWriter(&body)
	all := map[string]string{"key": key}
	maps.Copy(all, fields)
	for name, value := range all {
		testkit.Must(c.t, form.WriteField(name, value))
	}
	file, err := form.CreateFormFile("file", filename)
	testkit.Must(c.t, err)
	fmt.Fprint(file, content)
	testkit.Must(c.t, form.Close())
	return c.anonymous().send("POST", body.String(),
		append(headers, "Content-Type: "+form.FormDataContentType())...)
}

func testForms(c caller) {
	const conditions = `["starts-with","$key","up/"],["content-length-range",1,20]`
	signed := c.signedFields(conditions)
	c.postForm(signed, "up/${filename}", `C:\photos\a.txt`, "keeps ${filename}").is(204)
	c.do("GET /up/a.txt").shows(200, "keeps ${filename}")
	c.postForm(signed, "${filename}", "b.txt", hello).denied()
	c.postForm(signed, "up/long", "b.txt", strings.Repeat("x", 21)).fails(400, "EntityTooLarge")
	c.postForm(nil, "up/anonymous", "b.txt", hello).denied()
	c.postForm(map[string]string{"AWSAccessKeyId": "ann"}, "up/old", "b.txt", hello).is(400, "s3v4")
	c.postForm(signed, strings.Repeat("${filename}", 100), strings.Repeat("n", 1000), hello).
		fails(400, "EntityTooLarge")

	c.setPolicy(rule("Allow", "bob", "PutObject", "/*"), rule("Deny", "bob", "PutObject", "/up/no/*"))
	his := c.as(c.bob).signedFields(conditions)
	c.postForm(his, "up/his", "b.txt", hello).is(204)
	c.postForm(his, "up/no/${filename}", "b.txt", hello).denied()
	c.postForm(nil, "up/anonymous", "b.txt", hello).denied()

	c.setPolicy(rule("Allow", "*", "PutObject", "/drop/*"), rule("Deny", "ann", "PutObject", "/up/*"))
	c.postForm(nil, "drop/anonymous", "b.txt", hello).is(204)
	for _, fields := range []map[string]string{nil, his, signed} {
		c.postForm(fields, "up/refused", "b.txt", hello).denied()
	}
	c.do("GET").lists("Key", "drop/anonymous up/a.txt up/his")
}

func testFormFields(c caller) {
	const conditions = `{"key":"a"},["starts-with","$x-amz-meta-date",""]`
	for age, status := range map[time.Duration]int{0: 204, 23 * time.Hour: 204, 25 * time.Hour: 403} {
		fields := c.signedAt(time.Now().Add(-age), testRegion, conditions)
		date := fields["x-amz-date"]
		fields["x-amz-meta-date"] = date
		if c.postForm(fields, "a", "a", "\n"+date).is(status); status == 204 {
			c.do("GET /a").shows(200, "\n"+date).is(200, "X-Amz-Meta-Date: "+date)
		}
		fields["x-amz-date"] = time.Now().UTC().Add(time.Hour).Format("20060102T150405Z")
		c.postForm(fields, "a", "a", hello).denied()
	}
	form, signed := c.carriers()["form"], c.signedFields(`{"key":"b"}`)
	c.postForm(signed, "b", "b", hello, "X-Amz-Tagging: a=b").fails(400, "InvalidArgument")
	signed["x-amz-tagging"] = "a=b"
	c.postForm(signed, "b", "b", hello).is(403, "x-amz-tagging")
	form("b", map[string]string{"Content-MD5": "1B2M2Y8AsgTpgAmY7PhCfg=="}).fails(400, "BadDigest")
	form("b", map[string]string{"x-amz-copy-source": c.bucket + "/a"}).is(501)
	form("b", map[string]string{"acl": "private", "x-amz-acl": "public-read"}).is(400)
	c.do("HEAD /b").is(404)
	form("b", map[string]string{"x-amz-checksum-algorithm": "SHA1", "tagging": element("Tagging",
		element("TagSet", element("Tag", element("Key", "k"), element("Value", "a b"))))}).
		is(200, "X-Amz-Checksum-Sha1")
	c.do("GET /b?tagging").lists("Key|Value", "k a b")
}
