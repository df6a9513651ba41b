package s3test

import (
	"fmt"
	"maps"
	formdata "mime/multipart"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/test/testkit"
)

func forms(t *testing.T, c *cluster, u user) {
	b, content := u.makeBucket(t, "forms"),
		"${filename} stays in the file"+string(testkit.RandomBytes(20000))
	form := must(s3.NewPresignClient(u.Client).PresignPostObject(t.Context(),
		&s3.PutObjectInput{Bucket: b, Key: new("up/${filename}")}, func(o *s3.PresignPostOptions) {
			o.Conditions = []any{[]any{"starts-with", "$key", "up/"},
				[]string{"starts-with", "$x-amz-meta-name", ""},
				[]any{"content-length-range", len(content), len(content)}}
		}))(t)
	post := func(fields map[string]string, filename string) string {
		var body strings.Builder
		w := formdata.NewWriter(&body)
		for name, value := range fields {
			testkit.Must(t, w.WriteField(name, value))
		}
		must(must(w.CreateFormFile("file", filename))(t).Write([]byte(content)))(t)
		testkit.Must(t, w.Close())
		return c.send(t, "POST", c.url+"/forms", fmt.Sprintf(
			"Content-Type: %s\r\nContent-Length: %d\r\n\r\n%s", w.FormDataContentType(), body.Len(),
			body.String()), false)
	}
	form.Values["x-amz-meta-name"] = "${filename}"
	for filename, name := range map[string]string{"a": "a", `C:\files\b.txt`: "b.txt",
		"../a long name with spaces.txt": "a long name with spaces.txt"} {
		same(t, "the answer", post(form.Values, filename), "204 ")
		same(t, "the object", must(u.get(t, b, "up/"+name))(t), []byte(content))
		head := must(u.HeadObject(t.Context(),
			&s3.HeadObjectInput{Bucket: b, Key: new("up/" + name)}))(t)
		same(t, "the metadata", head.Metadata["name"], name)
	}
	elsewhere := maps.Clone(form.Values)
	elsewhere["key"] = "${filename}"
	contains(t, post(elsewhere, "up/c"), "403 ")
	elsewhere["key"] = strings.Repeat("${filename}", 5000)
	contains(t, post(elsewhere, strings.Repeat("n", 1000)), "EntityTooLarge")
	contains(t, post(map[string]string{"key": "k", "AWSAccessKeyId": u.key.ID, "policy": "e30=",
		"signature": "x"}, "a"), "400 ", "signature version 4")
}

func copySource(t *testing.T, _ *cluster, u user) {
	b, odd := u.makeBucket(t, "copies"), "x?versionId=null"
	must(u.put(t, b, "x", []byte("plain")))(t)
	source := "copies/" + url.QueryEscape(odd)
	refused(u.copy(t, b, "copy", source))(t, "NoSuchKey")
	tag := must(u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: b, Key: &odd,
		Body: strings.NewReader("odd")}))(t).ETag
	for source, want := range map[string]string{source: "odd", source + "?versionId=null": "odd",
		"/copies%2Fx?versionId=null": "plain"} {
		must(u.copy(t, b, "copy", source))(t)
		same(t, source, string(must(u.get(t, b, "copy"))(t)), want)
	}
	refused(u.copy(t, b, odd, source))(t, "InvalidRequest")
	refused(u.copy(t, b, "copy", "copies/x?versionId="))(t, "InvalidArgument")
	id := must(u.CreateMultipartUpload(t.Context(),
		&s3.CreateMultipartUploadInput{Bucket: b, Key: new("parts")}))(t).UploadId
	part := must(u.UploadPartCopy(t.Context(), &s3.UploadPartCopyInput{Bucket: b, Key: new("parts"),
		UploadId: id, PartNumber: new(int32(1)), CopySource: &source}))(t)
	same(t, "the part", *part.CopyPartResult.ETag, *tag)
}

func conditions(t *testing.T, c *cluster, u user) {
	b, key := u.makeBucket(t, "conditions"), new("key")
	tag := *must(u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: b, Key: key}))(t).ETag
	signer := s3.NewPresignClient(u.Client)
	links := map[string]string{
		"GET": must(signer.PresignGetObject(t.Context(),
			&s3.GetObjectInput{Bucket: b, Key: key}))(t).URL,
		"PUT": must(signer.PresignPutObject(t.Context(),
			&s3.PutObjectInput{Bucket: b, Key: key}))(t).URL,
	}
	for _, r := range []struct{ method, header, want string }{
		{"GET", `If-Match: "x", ` + tag, "200"}, {"GET", `If-Match: "x", "y"`, "412"},
		{"GET", "If-Match: W/" + tag, "412"}, {"GET", "If-None-Match: W/" + tag, "304"},
		{"GET", "If-None-Match: " + tag + `,"x"`, "304"}, {"GET", `If-None-Match: "x", W/"y"`, "200"},
		{"PUT", `If-Match: "x", ` + tag, "200"}, {"PUT", `If-None-Match: "x", W/` + tag, "412"},
	} {
		got := c.send(t, r.method, links[r.method], r.header+"\r\nContent-Length: 0\r\n\r\n", false)
		same(t, r.method+" with "+r.header, got[:3], r.want)
	}
}
