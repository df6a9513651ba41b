package s3

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// The rights of keys. Each includes those before it.
const (
	keeping = iota
	deleting
	managing
)

// operation is a request, with the least right that it needs. In its texts UPLOAD is an upload of
// the key a, and VERSION is a version of it under governance retention.
type operation struct {
	needs              int
	line, body, header string
}

func objectOperations() []operation {
	const bypass = "X-Amz-Bypass-Governance-Retention: TRUE"
	retain := func(days int) string {
		return element("Retention", element("Mode", "GOVERNANCE"),
			element("RetainUntilDate", time.Now().AddDate(0, 0, days).UTC().Format(time.RFC3339)))
	}
	hold := func(status string) string { return element("LegalHold", element("Status", status)) }
	all := []operation{
		{keeping, "PUT /b?x-id=PutObject", hello, ""},
		{keeping, "PUT /b", "", "X-Amz-Copy-Source: BUCKET/a"},
		{keeping, "PUT /a?tagging", element("Tagging", element("TagSet")), ""},
		{keeping, "PUT /a?uploadId=UPLOAD&partNumber=1", hello, ""},
		{keeping, "PUT /a?uploadId=UPLOAD&partNumber=2", "", "X-Amz-Copy-Source: BUCKET/a"},
		{keeping, "PUT /a?retention", retain(9), ""},
		{keeping, "PUT /b?legal-hold", hold("ON"), ""},
		{managing, "PUT /b?legal-hold", hold("OFF"), ""},
		{managing, "PUT /a?retention", retain(1), bypass},
		{deleting, "POST ?delete", element("Delete", element("Object", element("Key", "b"))), ""},
		{managing, "POST ?delete", element("Delete", element("Object", element("Key", "a"),
			element("VersionId", "VERSION"))), bypass},
		{managing, "DELETE /a?versionId=VERSION", "", bypass},
		{managing, "DELETE /a?versionId=VERSION&x-amz-bypass-governance-retention=true", "", ""},
		{deleting, "DELETE /b", "", ""},
		{deleting, "DELETE /b?versionId=null", "", ""},
		{deleting, "DELETE /b?partNumber=1", "", ""},
		{managing, "DELETE /b?uploads", "", ""}, // versitygw would delete the object
	}
	var simple []operation
	for _, line := range []string{"GET //", "HEAD", "GET", "GET ?list-type=2", "GET ?location",
		"GET ?versions", "GET ?uploads", "GET ?versioning", "GET /a", "HEAD /a", "GET /a?tagging",
		"GET /a?retention", "GET /a?uploadId=UPLOAD", "POST /c?uploads", "DELETE /a?tagging"} {
		simple = append(simple, operation{needs: keeping, line: line})
	}
	return append(append(simple, all...), operation{keeping, "DELETE /a?uploadId=UPLOAD", "", ""})
}

func bucketOperations() []operation {
	all := []operation{{managing, "PUT //BUCKET-new", "", ""}, {managing, "PUT /a?acl", "", ""}}
	for _, path := range []string{"", "/"} {
		for setting := range strings.FieldsSeq(`acl cors encryption lifecycle notification object-lock
			ownershipControls policy publicAccessBlock replication tagging versioning website`) {
			all = append(all, operation{managing, "PUT " + path + "?" + setting, "<Empty/>", ""},
				operation{managing, "DELETE " + path + "?" + setting, "", ""})
		}
	}
	for _, line := range []string{"DELETE", "DELETE /", "DELETE //BUCKET//", "DELETE //BUCKET/%2F",
		"DELETE ?uploadId=UPLOAD", "DELETE //BUCKET//?tagging"} {
		all = append(all, operation{needs: managing, line: line})
	}
	return all
}

// sendAsLink is send with a presigned URL. Headers stay headers.
func (c caller) sendAsLink(line, body string, headers ...string) response {
	c.t.Helper()
	r := c.anonymous().request(line, body, headers...)
	r.URL.RawQuery += "&X-Amz-Expires=600"
	link, _, err := signerOfS3().PresignHTTP(c.t.Context(), c.credentials(), r, "UNSIGNED-PAYLOAD",
		"s3", testRegion, time.Now(), func(o *v4.SignerOptions) { o.DisableHeaderHoisting = true })
	testkit.Must(c.t, err)
	r.URL, err = url.Parse(link)
	testkit.Must(c.t, err)
	return c.roundTrip(r)
}

// Keys for applications get the operations of their right, and no others.
func testApplicationKeys(c caller) {
	rights := map[string]int{`"no_delete": true`: keeping, `"objects_only": true`: deleting,
		`"no_delete": true, "scopes": ["admin"]`: keeping, `"objects_only": false`: managing}
	n := 0
	for terms, right := range rights {
		key := c.newKey(c.t, fmt.Sprintf(`{"for": %q, %s}`, c.stored().Account, terms))
		for _, send := range []func(caller, string, string, ...string) response{
			caller.send, caller.sendAsLink} {
			n++
			owner := c.withNewBucket(fmt.Sprint(n), "X-Amz-Bucket-Object-Lock-Enabled: true")
			tryOperations(owner, key, right, send)
		}
		app := c.as(key)
		app.postForm(app.signedFields(`["starts-with","$key",""]`), "form", "a.txt", hello).is(204)
		part := app.do("POST /parts?uploads").texts("UploadId")
		etag := app.send("PUT /parts?partNumber=1&uploadId="+part, hello).header.Get("ETag")
		app.send("POST /parts?uploadId="+part, element("CompleteMultipartUpload",
			element("Part", element("PartNumber", "1"), element("ETag", etag)))).is(200)
		if right < managing {
			app.do("PUT").fails(409, "BucketAlreadyOwnedByYou")
			app.sendAsLink("PUT /a?x-amz-meta-a=1", hello, "X-Amz-Meta-A: 2", "Origin: http://a.test").
				fails(400, "InvalidArgument")
		}
	}
}

func tryOperations(owner caller, key api.S3Key, right int,
	send func(caller, string, string, ...string) response) {
	version := owner.put("a", hello, "X-Amz-Object-Lock-Mode: GOVERNANCE",
		"X-Amz-Object-Lock-Retain-Until-Date: "+time.Now().AddDate(0, 0, 5).UTC().Format(time.RFC3339))
	fill := strings.NewReplacer("BUCKET", owner.bucket, "VERSION", version.version(),
		"UPLOAD", owner.do("POST /a?uploads").texts("UploadId")).Replace
	for _, o := range append(objectOperations(), bucketOperations()...) {
		var headers []string
		if o.header != "" {
			headers = []string{o.header}
		}
		got := send(owner.as(key), fill(o.line), fill(o.body), headers...)
		limited := got.status == http.StatusForbidden && strings.Contains(got.body, "This key")
		switch {
		case o.needs > right && !limited && got.texts("Code") != "400", // versitygw refuses odd keys
			o.needs <= right && limited,
			o.needs <= right && right < managing && got.status >= 300:
			owner.t.Errorf("a key with right %d: %s needs %d, and got %d: %s", right, got.request,
				o.needs, got.status, got.body)
		}
	}
	if right < managing {
		owner.do("GET /a?versionId="+version.version()).shows(200, hello)
	}
}

// manage calls the credentials API.
func (c caller) manage(line, body string) response {
	method, path, _ := strings.Cut(line, " ")
	r := httptest.NewRequest(method, "http://localhost/access/"+path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+testToken)
	w := httptest.NewRecorder()
	c.accounts.ServeHTTP(w, r)
	return response{c.t, line + " " + body, w.Code, w.Header(), w.Body.String()}
}

// Options are applied or refused. An earlier release cannot read a key that it would misinterpret.
func testKeyOptions(c caller) {
	for _, body := range []string{`{"kind": "secret"}`, `{"kind": "private", "scopes": ["read"]}`,
		`{"kind": "private", "no_delete": true}`, `{"no_delete": true, "objects_only": false}`} {
		c.manage("POST s3keys", body).is(400)
	}
	c.manage("POST tokens", `{"name": "t", "scopes": ["admin"], "no_delete": true}`).is(400, "S3 key")
	key := c.newKey(c.t, `{"for": "terms"}`)
	for i, step := range []struct {
		change, shows, kind string // kind is that of a new bucket
		strict              bool
	}{
		{`{}`, "!kind", api.Private, false},
		{`{"kind": "on-ipfs"}`, `"kind":"on-ipfs"`, api.OnIPFS, false},
		{`{"no_delete": true}`, `"objects_only":true,"no_delete":true`, "none", true},
		{`{"max_pins": 5}`, `"no_delete":true`, "none", true},
		{`{"no_delete": false}`, "!no_delete", "none", true},
		{`{"objects_only": false, "kind": "private"}`, "!objects_only", api.Private, true},
	} {
		c.manage("PUT s3keys/"+key.ID, step.change).is(200, step.shows)
		if step.kind != "none" {
			made := c.as(key).withNewBucket(fmt.Sprint(i)).stored()
			if string(made.Kind) != step.kind {
				c.t.Errorf("after %s: got a bucket of kind %q, want %q", step.change, made.Kind, step.kind)
			}
		}
		earlier := records.NewTable[json.RawMessage](c.peer.Replicated(), "access/s3/")
		_, err := earlier.Get(authz.AsOperator(c.t.Context()), key.ID)
		if (err != nil) != step.strict {
			c.t.Errorf("after %s: an earlier release reads the key with the error %v", step.change, err)
		}
	}
	c.bucket += "1" // it is on IPFS, and a private key must not believe that it has created it
	c.as(key).do("PUT").fails(409, "BucketAlreadyOwnedByYou")
}
