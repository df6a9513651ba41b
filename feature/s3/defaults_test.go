package s3

import (
	"crypto/md5"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
)

// withKey returns a caller with a new key of the same account. terms continue its JSON request.
func (c caller) withKey(terms string) caller {
	c.t.Helper()
	return c.as(c.newKey(c.t, fmt.Sprintf(`{"for": %q%s}`, c.key.Account, terms)))
}

// A new bucket is private. An existing one keeps its kind, also if a client creates it again.
func testNewBuckets(c caller) {
	plain := c.withKey("")
	made := plain.withNewBucket("-default")
	made.put("a", hello).hidesCid()
	made.send("PUT ?website", siteOfIndex).is(409, "underlay s3 on-ipfs")
	made.send("PUT /car", "x", "X-Amz-Meta-Import: car").is(400, "underlay s3 on-ipfs")
	plain.withNewBucket("").put("a", hello).is(200, helloCID)
}

// The bucket for "Only me" is closed to each key that does not name it.
func testPersonalBuckets(c caller) {
	ordinary, name := c.bucket, buckets.NewPersonalName()
	testkit.Must(c.t, c.Buckets().Create(c.asOwner(), name, buckets.Settings{}))
	c.bucket = name
	named := c.withKey(`, "bucket": "` + name + `"`)
	named.put("a", hello)
	named.do("GET //").is(200, name)
	upload := "?uploadId=" + named.beginUpload("a").id
	const source, remedy = "X-Amz-Copy-Source: BUCKET/a", "key create --bucket"
	loot := c.do("POST //" + ordinary + "/loot?uploads").texts("UploadId")
	for _, other := range []caller{c, c.withKey(`, "scopes": ["admin"]`)} {
		other.do("GET //").is(200, ordinary, "!"+name)
		other.do("HEAD /a").is(403)
		for _, send := range []func(caller, string, string, ...string) response{
			caller.send, caller.sendAsLink} {
			for _, line := range []string{"GET", "GET ?versions", "GET ?uploads", "GET ?policy",
				"GET /a", "GET /a?tagging", "PUT /a", "DELETE /a", "DELETE", "DELETE ?policy",
				"POST /b?uploads", "GET /a" + upload, "DELETE /a" + upload} {
				send(other, line, "").is(403, remedy)
			}
			send(other, "PUT //"+ordinary+"/loot", "", source).is(403)
			send(other, "PUT //"+ordinary+"/loot?partNumber=1&uploadId="+loot, "", source).is(403)
		}
		other.setVersioning("Enabled").is(403, remedy)
		other.send("POST ?delete", element("Delete", element("Object", element("Key", "a")))).denied()
		other.postForm(other.signedFields(`["starts-with","$key",""]`), "a", "a.txt", "").denied()
		other.do("PUT //"+buckets.PersonalPrefix+"new").is(403, remedy)
	}
	named.setPolicy(rule("Allow", "bob", "GetObject", "/*"))
	c.do("GET /a").denied()
	c.as(c.bob).do("GET /a").denied()
	named.do("GET /a").shows(200, hello)
	testkit.Must(c.t, c.stored().SetKind(c.asOwner(), buckets.OnIPFS))
	c.do("GET /a").denied()
}

// Only an administrator who collects garbage makes a bucket with content private.
func testGoingPrivate(c caller) {
	const remedy = "underlay s3 private"
	admin, asAdmin := c.withKey(`, "scopes": ["admin"]`).key, authz.AsOperator(c.t.Context())
	earlier, parts := c.withNewBucket("-earlier"), c.withNewBucket("-parts")
	c.put("a", hello)
	earlier.setVersioning("Enabled").is(200)
	earlier.put("a", hello)
	earlier.do("DELETE /a").is(204)
	parts.beginUpload("a").sendPart(1, hello).is(200)
	for _, b := range []caller{c, earlier, parts} {
		for _, by := range []caller{b, b.as(admin)} {
			by.send("PUT ?encryption", encryptionWith(element("SSEAlgorithm", "AES256"))).is(409, remedy)
			by.send("PUT ?publicAccessBlock", element("PublicAccessBlockConfiguration",
				element("RestrictPublicBuckets", "true"))).is(409, remedy)
		}
		rest := func(confined bool, query string) error {
			ctx := authz.WithOwner(c.t.Context(), authz.Owner{Name: c.key.Account, Confined: confined})
			_, err := setKind(httptest.NewRequestWithContext(ctx, "POST", "/"+query,
				strings.NewReader(`{"kind":"private"}`)), b.stored())
			return err
		}
		for way, err := range map[string]error{"the owner": rest(true, "?collect=true"),
			"no collection": rest(false, ""), "the store": b.stored().SetKind(asAdmin, buckets.Private)} {
			if !errors.Is(err, buckets.ErrHasObjects) || fault.Status(err) != 409 {
				c.t.Errorf("%s of %s: got %v, want a refusal", way, b.bucket, err)
			}
		}
		b.do("GET ?encryption").is(404)
		b.do("GET ?publicAccessBlock").is(404)
		testkit.Must(c.t, rest(false, "?collect=true"))
		b.private() // it changes nothing now
	}
}

// uploads returns each way to store a text under the key "a".
func uploads(owner, c caller) map[string]func(text string) response {
	return map[string]func(string) response{
		"put":  func(text string) response { return c.send("PUT /a", text) },
		"link": func(text string) response { return c.sendAsLink("PUT /a", text) },
		"copy": func(text string) response {
			owner.put("source", text)
			return c.do("PUT /a", "X-Amz-Copy-Source: BUCKET/source")
		},
		"parts": func(text string) response {
			u := c.beginUpload("a")
			u.sendPart(1, text).is(200)
			return u.complete(partElement(1, fmt.Sprintf(`"%x"`, md5.Sum([]byte(text)))))
		},
		"form": func(text string) response {
			return c.postForm(c.signedFields(`["starts-with","$key",""]`), "a", "a.txt", text)
		},
	}
}

// A key that may not delete destroys no bytes with an upload.
func testOverwrites(c caller) {
	const remedy = "--no-delete"
	key := c.withKey(`, "no_delete": true`).key
	for _, owner := range []caller{c, c.withNewBucket("-private").private()} {
		app := owner.as(key)
		app.put("a", "first")
		for way, upload := range uploads(owner, app) {
			upload("").is(403, remedy)
			upload("other").is(403, remedy)
			if got := upload("first"); got.status >= 300 {
				c.t.Errorf("%s with equal bytes in %s: got %d %s", way, owner.bucket, got.status, got.body)
			}
		}
		app.do("GET /a").shows(200, "first")

		owner.setVersioning("Enabled").is(200)
		app.put("a", "second")
		app.put("b", "first")
		owner.setVersioning("Suspended").is(200)
		app.send("PUT /a", "third").is(403, remedy) // it would replace the version null
		app.put("b", "second")                      // the bucket keeps the first version
		app.send("PUT /b", "third").is(403, remedy)
		app.do("GET /a?versionId=null").shows(200, "first")
	}
}

// A key that may not delete cannot make a lifecycle rule do it.
func testExpiringTags(c caller) {
	const remedy, tagged = "--no-delete", "X-Amz-Tagging: temp=yes"
	tag := func(key string) string { return element("Tag", element("Key", key), element("Value", "yes")) }
	tags := func(key string) string { return element("Tagging", element("TagSet", tag(key))) }
	c.send("PUT ?lifecycle", element("LifecycleConfiguration", element("Rule",
		element("Status", "Enabled"), element("Filter", tag("temp")),
		element("Expiration", element("Days", "1"))))).is(200)
	app := c.withKey(`, "no_delete": true`)
	old := app.put("a", hello)
	app.send("PUT /a?tagging", tags("temp")).is(403, remedy)
	app.send("PUT /a", hello, tagged).is(403, remedy)
	app.do("PUT /a", "X-Amz-Copy-Source: BUCKET/a", "X-Amz-Metadata-Directive: REPLACE",
		"X-Amz-Tagging-Directive: REPLACE", tagged).is(403, remedy)
	app.send("PUT /a?tagging", tags("other")).is(200)
	app.do("HEAD /a").is(200, old.header.Get("Etag"), "!X-Amz-Expiration")

	app.put("new", hello, tagged)
	app.put("new", hello, tagged) // a retry
	c.setVersioning("Enabled").is(200)
	app.put("a", "second")
	app.send("PUT /a?tagging&versionId=null", tags("temp")).is(403, remedy)
	c.send("PUT /a?tagging", tags("temp")).is(200)
}
