package s3test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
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
	consoleSearches(t, c, u, func(line string) string { return send(owner, line, "", fields) })
	stranger := token(api.GrantRequest{Name: "searcher", Scopes: []string{"add", "pin"}})
	status(t, "a stranger's search", send(stranger, "GET /ui/buckets/sought?q=a", "", fields), "404")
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
	contains(t, send(owner, "GET /ui/buckets", "", fields), "records</bdi></a><small>1 object, 7 B")
	deny("ListBucket", "records")
	contains(t, send(owner, "GET /ui/buckets", "", fields), "records</bdi></a><small>size unknown")
	contains(t, must(run(t, []string{"UNDERLAY_TOKEN=" + owner}, itest.Underlay(t), "s3", "ls",
		"--api", c.Peers[0].API))(t), "records")

	file, kind := form(t, nil, "new")
	const ui = "POST /ui/buckets/records"
	const local = `,"Condition":{"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}`
	for _, r := range []struct{ action, resource, condition, line, body, header string }{
		{"ListBucket", "records", `,"Condition":{"StringEquals":{"s3:prefix":"a/"}}`,
			"GET /ui/buckets/records?prefix=a/", "", fields},
		{"ListBucket", "records", `,"Condition":{"StringEquals":{"s3:prefix":"a/k"}}`,
			"GET /ui/buckets/records?prefix=a/&q=k", "", fields},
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

// consoleSearches pages through the keys with an odd prefix in a private bucket.
func consoleSearches(t *testing.T, c *cluster, u user, send func(line string) string) {
	const odd, first = ` <é>&"+%#?`, "GET /ui/buckets/sought?"
	send("POST /ui/buckets?name=sought&kind=private")
	for i := range 101 {
		must(u.put(t, new("sought"), fmt.Sprintf("a/%s%03d", odd, i), nil))(t)
	}
	c.do(t, u, "PUT /sought/a/other", "")
	next := regexp.MustCompile(`rel="next" href="([^"]*)"`)
	for query, want := range map[string]string{
		"prefix=a/&q=" + url.QueryEscape(odd): "[100 1]",
		"q=a/o":                               "[1]", "q=a": "[1]", "q=A": "[0]", "q=other": "[0]", "q=%ff%00": "[0]",
	} {
		var rows []int
		for line := first + query; line != "" && len(rows) < 3; {
			page := send(line)
			status(t, line, page, "200")
			if strings.Contains(page, "<é>") || strings.Contains(page, "Delete the bucket") {
				t.Errorf("%s: got %s", line, page)
			}
			rows, line = append(rows, strings.Count(page, `class="thumb `)), ""
			if link := next.FindStringSubmatch(page); link != nil {
				line = "GET " + html.UnescapeString(link[1])
			}
		}
		if fmt.Sprint(rows) != want {
			t.Errorf("%s: the pages have %v rows, want %s", query, rows, want)
		}
	}
}
