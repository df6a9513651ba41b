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
)

// signedFields returns the fields that sign a form with the given conditions.
func (c caller) signedFields(conditions string) map[string]string {
	now := time.Now().UTC()
	scope := []string{now.Format("20060102"), testRegion, "s3", "aws4_request"}
	fields := map[string]string{"x-amz-algorithm": "AWS4-HMAC-SHA256",
		"x-amz-credential": c.key.ID + "/" + strings.Join(scope, "/"),
		"x-amz-date":       now.Format("20060102T150405Z")}
	for name, value := range fields {
		conditions += fmt.Sprintf(",{%q:%q}", name, value)
	}
	fields["policy"] = base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration":%q,"conditions":[{"bucket":%q},%s]}`,
		now.Add(time.Hour).Format(time.RFC3339), c.bucket, conditions))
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
func (c caller) postForm(fields map[string]string, key, filename, content string) answer {
	c.t.Helper()
	var body strings.Builder
	form := multipart.NewWriter(&body)
	all := map[string]string{"key": key}
	maps.Copy(all, fields)
	for name, value := range all {
		check(c.t, form.WriteField(name, value))
	}
	file, err := form.CreateFormFile("file", filename)
	check(c.t, err)
	fmt.Fprint(file, content)
	check(c.t, form.Close())
	return c.anonymous().send("POST", body.String(), "Content-Type: "+form.FormDataContentType())
}

func testForms(c caller) {
	const conditions = `["starts-with","$key","up/"],["content-length-range",1,20]`
	signed := c.signedFields(conditions)
	c.postForm(signed, "up/${filename}", `C:\photos\a.txt`, "keeps ${filename}").is(204)
	c.ask("GET /up/a.txt").shows(200, "keeps ${filename}")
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
	c.ask("GET").lists("Key", "drop/anonymous up/a.txt up/his")
}
