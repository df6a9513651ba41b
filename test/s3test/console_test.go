package s3test

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
)

// consoleObeys denies each action of the console and the REST API, and then allows it. It comes
// last, because its tokens close the API.
func consoleObeys(t *testing.T, c *cluster, u user) {
	token := func(r api.GrantRequest) string {
		return must(c.api.Grant(t.Context(), client.Tokens, r))(t).Token
	}
	admin := token(api.GrantRequest{Name: "admin", Scopes: []string{"admin"}})
	c.As(admin)
	c.api = must(client.New(client.Options{URL: c.Peers[0].API, Token: admin}))(t)
	t.Cleanup(c.api.Close)
	owner := token(api.GrantRequest{Name: "console", For: "owner", Scopes: []string{"add", "pin"}})
	send := func(token, line, body, header string) string {
		return exchange(t, newRequest(t, c.Peers[0].API, line, body, header,
			"Authorization: Bearer "+token))
	}
	const fields = "Content-Type: application/x-www-form-urlencoded"
	c.do(t, u, "PUT /records", "")
	c.do(t, u, "PUT /records/a/key", "records")
	id := u.cid(t, new("records"), "a/key")
	deny := func(action, resource string, more ...string) {
		c.do(t, u, "PUT /records?policy", policyOf(statement("Deny", action, resource, more...)))
	}

	c.do(t, u, "PUT /records?policy", policyOf(statement("Allow", "GetObject", "records/a/*")))
	contains(t, send(owner, "GET /ui/buckets/records", "", fields), "everybody by the policy (a/*)")

	deny("GetObject", "records/a/*")
	page := send(owner, "GET /ui/buckets/records?prefix=a/", "", fields)
	if !strings.HasPrefix(page, "200") || strings.Contains(page, id) {
		t.Errorf("got %.3s, want the page without a link to the denied object", page)
	}
	contains(t, send(admin, "GET /ui/buckets/records?prefix=a/", "", fields), id)
	deny("ListBucket", "records")
	contains(t, must(run(t, []string{"UNDERLAY_TOKEN=" + owner}, itest.Underlay(t), "s3", "ls",
		"--api", c.Peers[0].API))(t), "records")

	file, kind := form(t, nil, "new")
	const ui = "POST /ui/buckets/records"
	const local = `,"Condition":{"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}`
	for _, r := range []struct{ action, resource, condition, line, body, header string }{
		{"ListBucket", "records", `,"Condition":{"StringEquals":{"s3:prefix":"a/"}}`,
			"GET /ui/buckets/records?prefix=a/", "", fields},
		{"ListBucket", "records", "", "GET /buckets/records", "", fields},
		{"ListBucket", "records", "", "POST /buckets/records/snapshot", "", fields},
		{"GetObject", "records/a/*", "", "POST /buckets/records/snapshot", "", fields},
		{"PutObject", "records/a/n*", "", ui + "/upload?prefix=a/", file, kind},
		{"PutBucketWebsite", "records", "", ui, "do=publish", fields},
		{"DeleteBucketWebsite", "records", "", ui, "do=unpublish", fields},
		{"DeleteObject", "records/a/key", "", ui, "do=delete&key=a/key", fields},
		{"DeleteObject", "records/*", local, ui, "do=delete&key=a/new", fields},
		{"DeleteBucket", "records", "", ui, "do=remove", fields},
	} {
		deny(r.action, r.resource, r.condition)
		status(t, r.line+" without "+r.action, send(owner, r.line, r.body, r.header), "403")
		deny(r.action, r.resource, strings.Replace(local, "127.0.0.0/8", "192.0.2.0/24", 1))
		if got := send(owner, r.line, r.body, r.header); got[0] > '3' {
			t.Errorf("%s with %s: got %.3s, want a success", r.line, r.action, got)
		}
	}
}
