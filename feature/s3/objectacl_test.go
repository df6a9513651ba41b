package s3

import (
	"fmt"
	"strings"
)

const (
	fromReferer = `,"Condition":{"StringLike":{"aws:Referer":"http://site.test/*"}}`
	publicACL   = "X-Amz-Acl: public-read"
	bobsACL     = "X-Amz-Grant-Read: id=bob"
)

// opening is the settings that let others read a bucket.
type opening struct {
	acl     string // a header
	policy  []string
	website bool
}

func (c caller) open(o opening) {
	c.t.Helper()
	if o.acl != "" {
		c.do("PUT ?acl", o.acl).is(200)
	}
	if o.policy != nil {
		c.setPolicy(o.policy...)
	}
	if o.website {
		c.send("PUT ?website", element("WebsiteConfiguration",
			element("IndexDocument", element("Suffix", "index.html")))).is(200)
	}
}

// allowAll returns a policy that lets everybody read some keys, with further statements.
func allowAll(keys string, more ...string) []string {
	return append(more, rule("Allow", "*", "GetObject", keys))
}

// Every operation refuses the ACL private only if the bucket's ACL alone would expose the object.
func testPrivateACL(c caller) {
	const private = "X-Amz-Acl: private"
	sometimes := []string{rule("Allow", "*", "GetObject", "/*", fromReferer)}
	for i, row := range []struct {
		opening
		accepted bool
	}{
		{opening{}, true},
		{opening{website: true}, true},
		{opening{policy: allowAll("/*")}, true},
		{opening{policy: sometimes}, true},
		{opening{acl: publicACL, website: true}, true},
		{opening{acl: publicACL, policy: allowAll("/pub/*")}, true},
		{opening{acl: publicACL, policy: []string{rule("Deny", "*", "GetObject", "/pub/n*")}}, true},
		{opening{acl: bobsACL, policy: allowAll("/other/*")}, true}, // the policy replaces the grant
		{opening{acl: publicACL}, false},
		{opening{acl: bobsACL}, false},
		{opening{acl: publicACL, policy: allowAll("/other/*")}, false},
		{opening{acl: publicACL, policy: sometimes}, false},
	} {
		b := c.withNewBucket(fmt.Sprint("-", i))
		b.put("source", hello)
		b.open(row.opening)
		fields := b.signedFields(`["starts-with","$key",""],{"acl":"private"}`)
		fields["acl"] = "private"
		for way, got := range map[string]response{
			"put":       b.send("PUT /pub/new", hello, private),
			"query":     b.send("PUT /pub/new?x-amz-acl=private", hello),
			"copy":      b.do("PUT /pub/new", private, "X-Amz-Copy-Source: BUCKET/source"),
			"multipart": b.do("POST /pub/new?uploads", private),
			"form":      b.postForm(fields, "pub/new", "file", hello),
		} {
			refused := strings.Contains(got.body, "AccessControlListNotSupported")
			if got.status < 300 != row.accepted || refused == row.accepted {
				c.t.Errorf("%+v, %s: got %d %s", row, way, got.status, got.body)
			}
		}
		b.put("pub/new", hello)
		want := 200
		if row.acl != "" { // the object would not have this ACL afterwards
			want = 501
		}
		b.do("PUT /pub/new?acl", private).is(want)
	}
}
