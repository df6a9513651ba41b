package s3test

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// uploadsWith tries every way to give an object a canned ACL. It returns the responses by way.
func uploadsWith(t *testing.T, c *cluster, u user, bucket, key, acl string) map[string]string {
	at, header := "/"+bucket+"/"+key, "X-Amz-Acl: "+acl
	signer := s3.NewPresignClient(u.Client)
	fields := must(signer.PresignPostObject(t.Context(),
		&s3.PutObjectInput{Bucket: &bucket, Key: &key}, func(o *s3.PresignPostOptions) {
			o.Conditions = []any{map[string]string{"acl": acl}}
		}))(t).Values
	fields["acl"] = acl
	body, kind := form(t, fields, "a")
	link := must(signer.PresignPutObject(t.Context(),
		&s3.PutObjectInput{Bucket: &bucket, Key: &key, ACL: types.ObjectCannedACL(acl)}))(t)
	presigned := newRequest(t, link.URL, "PUT ", "x")
	presigned.Header = link.SignedHeader
	return map[string]string{
		"put":       c.request(t, u, "PUT "+at, "x", header),
		"query":     c.request(t, u, "PUT "+at+"?x-amz-acl="+acl, "x"),
		"copy":      c.request(t, u, "PUT "+at, "", header, "X-Amz-Copy-Source: "+bucket+"/pub/source"),
		"multipart": c.request(t, u, "POST "+at+"?uploads", "", header),
		"form":      c.request(t, user{}, "POST /"+bucket, body, kind),
		"presigned": exchange(t, presigned),
		"acl":       c.request(t, u, "PUT "+strings.TrimSuffix(at, "new")+"source?acl", "", header),
	}
}

func privateUploads(t *testing.T, c *cluster, u user) {
	for _, bucket := range []string{"closed", "by-acl", "by-grant", "by-policy", "by-website"} {
		c.do(t, u, "PUT /"+bucket, "")
		c.do(t, u, "PUT /"+bucket+"/pub/source", "x")
	}
	c.do(t, u, "PUT /by-policy/own/source", "x")
	c.do(t, u, "PUT /by-acl?acl", "", "X-Amz-Acl: public-read")
	c.do(t, u, "PUT /by-grant?acl", "", "X-Amz-Grant-Read: "+c.newUser(t, "--for=reader").key.Account)
	c.do(t, u, "PUT /by-policy?policy", policyOf(statement("Allow", "GetObject", "by-policy/pub/*",
		`,"Condition":{"StringLike":{"aws:Referer":"http://site.test/*"}}`)))
	must(u.publish(t, new("by-website")))(t)
	for _, r := range []struct{ bucket, key, acl, want string }{
		{"by-acl", "pub/new", "private", "400"},
		{"by-acl", "pub/new", "authenticated-read", "400"},
		{"by-grant", "pub/new", "private", "400"},
		{"by-policy", "pub/new", "private", "2"},
		{"by-website", "pub/new", "private", "2"},
		{"closed", "pub/new", "private", "2"},
		{"by-policy", "own/new", "private", "2"},
		{"by-acl", "pub/new", "public-read", "2"},
		{"by-policy", "pub/new", "bucket-owner-full-control", "2"},
	} {
		for way, got := range uploadsWith(t, c, u, r.bucket, r.key, r.acl) {
			want := r.want
			if way == "acl" && want == "400" {
				want = "501"
			}
			status(t, r.acl+" in "+r.bucket+" by "+way, got, want)
		}
		if r.want == "400" {
			status(t, "a refused object", c.request(t, u, "GET /"+r.bucket+"/"+r.key, ""), "404")
		}
	}
	const grant = "X-Amz-Grant-Read: id=ann"
	status(t, "a grant", c.request(t, u, "PUT /by-acl/granted", "x", grant), "400")
	status(t, "a grant beside an ACL",
		c.request(t, u, "PUT /closed/pub/source?acl", "", grant, "X-Amz-Acl: private"), "501")
	status(t, "a public bucket again", c.request(t, u, "PUT /by-acl", "", "X-Amz-Acl: private"), "409")
}
