package s3

import (
	"fmt"
	"net/http/httptest"
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
)

// rule returns a statement about the resource that follows the name of the bucket.
func rule(effect, who, action, resource string, more ...string) string {
	return fmt.Sprintf(`{"Effect":%q,"Principal":{"AWS":%q},"Action":"s3:%s",`+
		`"Resource":"arn:aws:s3:::BUCKET%s"%s}`, effect, who, action, resource, strings.Join(more, ""))
}

func policyWith(statements ...string) string {
	return `{"Statement":[` + strings.Join(statements, ",") + "]}"
}

func (c caller) setPolicy(statements ...string) {
	c.t.Helper()
	c.send("PUT ?policy", policyWith(statements...)).is(204)
}

// storeUnchecked stores a document as an earlier release did.
func (c caller) storeUnchecked(kind, document string) {
	c.t.Helper()
	testkit.Must(c.t, c.stored().Change(authz.AsOperator(c.t.Context()),
		func(s *buckets.Settings) error {
			s.Documents[kind] = strings.ReplaceAll(document, "BUCKET", c.bucket)
			return nil
		}))
}

func testLimitedKeys(c caller) {
	c.put("a", hello)
	for _, stranger := range []caller{c.as(c.bob), c.anonymous()} {
		for _, line := range []string{"GET", "GET /a", "GET /missing", "PUT /a", "DELETE /a", "DELETE",
			"GET ?policy", "GET ?versions", "POST /a?uploads", "GET /a?tagging"} {
			stranger.do(line).denied()
		}
	}
	wrong, unknown := c.ann, c.ann
	wrong.Secret, unknown.ID = "another secret", "nobody"
	c.as(wrong).do("GET /a").fails(403, "SignatureDoesNotMatch")
	c.as(unknown).do("GET /a").fails(403, "InvalidAccessKeyId")

	account := c.stored().Account
	reader := c.as(c.newKey(c.t, fmt.Sprintf(`{"for": %q, "scopes": ["read"]}`, account)))
	reader.do("GET /a").shows(200, hello)
	reader.do("DELETE /a").denied()
	reader.do("PUT //of-the-reader").denied()

	other := c.withNewBucket("-other")
	other.put("a", hello)
	key := c.newKey(c.t, fmt.Sprintf(`{"for": %q, "bucket": %q}`, account, c.bucket))
	c.as(key).put("b", hello)
	c.as(key).do("GET //").lists("Name", c.bucket)
	c.as(key).do("PUT /b", "X-Amz-Copy-Source: "+other.bucket+"/a").denied()
	other.as(key).do("GET /a").denied()
}

func testPolicies(c caller) {
	bob, anybody := c.as(c.bob), c.anonymous()
	for _, key := range []string{"public/a", "public/hidden", "private/a"} {
		c.put(key, hello)
	}
	statements := []string{rule("Allow", "*", "GetObject", "/public/*"),
		rule("Deny", "*", "GetObject", "/public/hidden"), rule("Allow", "bob", "PutObject", "/inbox/*"),
		rule("Allow", "*", "PutObject", "/drop/*"), rule("Deny", "*", "DeleteBucketPolicy", ""),
		rule("Allow", "bob", "ListBucket", "", `,"Condition":{"StringEquals":{"s3:prefix":"inbox/"}}`)}
	c.setPolicy(statements...)
	c.do("GET ?policy").shows(200, strings.ReplaceAll(policyWith(statements...), "BUCKET", c.bucket))
	for _, who := range []caller{c, bob, anybody} {
		who.do("GET /public/a").shows(200, hello)
		who.do("GET /public/hidden").denied()
	}
	c.do("GET /private/a").is(200)
	bob.do("GET /private/a").denied()
	bob.put("inbox/a", hello)
	anybody.send("PUT /inbox/a", hello).denied()
	bob.do("PUT /inbox/b", "X-Amz-Copy-Source: BUCKET/private/a").denied()
	bob.do("GET ?prefix=inbox/").lists("Key", "inbox/a")
	bob.do("GET ?prefix=private/").denied()
	bob.do("GET /public/a?prefix=inbox/").fails(400, "InvalidArgument")
	anybody.put("drop/a", hello)
	anybody.send("PUT /drop/a", hello, "X-Amz-Tagging: k=v").denied()
	c.put("private/b", hello, "X-Amz-Acl: private")
	c.checkOtherAPIs(map[string]int{"public/a": 0, "public/hidden": 403})

	c.send("PUT ?policy", policyWith(rule("Allow", "nobody", "GetObject", "/*"))).
		fails(400, malformedPolicy)
	c.send("PUT ?policy", policyWith(rule("Allow", "*", "GetObject", "/*", `,"NotAction":"s3:*"`))).
		is(400, "NotAction")
	c.do("DELETE ?policy").is(204) // no statement locks the owner out
	anybody.do("GET /public/a").denied()
}

// checkOtherAPIs checks the status of the owner's reads of keys outside S3; 0 means allowed.
func (c caller) checkOtherAPIs(want map[string]int) {
	c.t.Helper()
	b := c.stored()
	ctx := authz.WithOwner(c.t.Context(), authz.Owner{Name: b.Account, Confined: true})
	may, err := b.Permission(httptest.NewRequestWithContext(ctx, "GET", "/", nil))
	testkit.Must(c.t, err)
	for key, status := range want {
		err := may(buckets.AccessRequest{Action: buckets.GetObject, Key: key})
		if (err == nil) != (status == 0) || err != nil && fault.Status(err) != status {
			c.t.Errorf("read %s through another API: got %v, want status %d", key, err, status)
		}
	}
}

// A right to the latest version is no right to earlier ones, and the other way round.
func testVersionPolicies(c caller) {
	c.setVersioning("Enabled").is(200)
	old := c.put("a", "old").version()
	c.put("a", "latest")
	bob, anybody := c.as(c.bob), c.anonymous()
	c.setPolicy(rule("Allow", "*", "GetObject", "/*"), rule("Allow", "bob", "DeleteObject", "/*"),
		rule("Allow", "bob", "PutObject", "/*"))
	for _, who := range []caller{bob, anybody} {
		who.do("GET /a").shows(200, "latest")
		who.do("GET /a?versionId=" + old).denied()
	}
	bob.do("PUT /b", "X-Amz-Copy-Source: BUCKET/a?versionId="+old).denied()
	bob.do("DELETE /a?versionId=" + old).denied()
	bob.send("POST ?delete", element("Delete", element("Object", element("Key", "a"),
		element("VersionId", old)))).lists("Code", "AccessDenied")

	c.setPolicy(rule("Allow", "bob", "GetObjectVersion", "/*"))
	bob.do("GET /a?versionId="+old).shows(200, "old")
	bob.do("GET /a?versionId=").denied()
}

func testFaultyPolicy(c caller) {
	c.put("a", hello)
	c.put("secret", hello)
	c.storeUnchecked(docPolicy, policyWith(rule("Allow", "*", "GetObject", "/*"),
		rule("Deny", "bob", "GetObject", "/secret", `,"NotPrincipal":"ann"`)))
	c.anonymous().do("GET /a").denied()
	c.as(c.bob).do("GET /a").denied()
	c.do("GET /a").is(200)
	c.do("GET /secret").denied()
	c.checkOtherAPIs(map[string]int{"a": 0, "secret": 403})
	if faults := fmt.Sprint(c.stored().Faults()); !strings.Contains(faults, "NotPrincipal") {
		c.t.Errorf("got the faults %s, want the unknown element", faults)
	}
	c.setPolicy(rule("Allow", "*", "GetObject", "/*"))
	c.anonymous().do("GET /secret").is(200)
}

func testGrants(c caller) {
	bob, anybody := c.as(c.bob), c.anonymous()
	c.put("a", hello)
	c.do("GET ?ownershipControls").lists("ObjectOwnership", "BucketOwnerEnforced")
	c.do("PUT ?acl", "X-Amz-Grant-Read: id=bob").is(200)
	bob.do("GET /a").is(200)
	bob.send("PUT /a", hello).denied()
	anybody.do("GET /a").denied()
	c.do("GET /a?acl").lists("Permission", "FULL_CONTROL READ")
	c.send("PUT /b", hello, "X-Amz-Acl: private").fails(400, "AccessControlListNotSupported")
	c.do("PUT /a?acl", "X-Amz-Acl: public-read").fails(501, "NotImplemented")
	enforced := element("OwnershipControls",
		element("Rule", element("ObjectOwnership", "BucketOwnerEnforced")))
	c.send("PUT ?ownershipControls", enforced).fails(400, "InvalidBucketAclWithObjectOwnership")

	c.do("PUT ?acl", "X-Amz-Acl: private").is(200)
	bob.do("GET /a").denied()
	c.do("PUT /a?acl", "X-Amz-Acl: private").is(200)
	c.send("PUT ?ownershipControls", enforced).is(200)
	c.do("PUT ?acl", "X-Amz-Acl: public-read").fails(400, "AccessControlListNotSupported")

	public := c.withNewBucket("-public", "X-Amz-Acl: public-read")
	public.put("a", hello, "X-Amz-Acl: public-read")
	public.anonymous().do("GET /a").shows(200, hello)
	public.anonymous().do("DELETE /a").denied()
	public.send("PUT /b", hello, "X-Amz-Grant-Read: id=bob").fails(400,
		"AccessControlListNotSupported")
}

func testGrantees(c caller) {
	const enabled = ownershipHeader + ": BucketOwnerPreferred"
	for i, row := range []struct {
		grantees string
		valid    bool
	}{
		{"bob", true}, {"id=bob", true}, {`id="ann", id="bob"`, true},
		{"nobody", false}, {"id=bob,id=nobody", false}, {"emailAddress=bob@example.org", false},
		{"uri=http://acs.amazonaws.com/groups/global/AllUsers", false},
	} {
		grant := "X-Amz-Grant-Read: " + row.grantees
		changed, created, createdWithACLs := c.withNewBucket(fmt.Sprint("-changed", i)), c, c
		created.bucket += fmt.Sprint("-created", i)
		createdWithACLs.bucket += fmt.Sprint("-with-acls", i)
		for bucket, got := range map[*caller]response{&changed: changed.do("PUT ?acl", grant),
			&created:         created.do("PUT", grant),
			&createdWithACLs: createdWithACLs.do("PUT", grant, enabled)} {
			if !row.valid {
				got.fails(400, "InvalidArgument")
			}
			if reads := bucket.as(c.bob).do("GET").status == 200; reads != row.valid {
				c.t.Errorf("%s, %s: bob may list it: %t", bucket.bucket, grant, reads)
			}
		}
	}
	c.as(c.bob).do("PUT ?acl", "X-Amz-Grant-Read: id=bob").denied()
	c.send("PUT ?policy", policyWith(rule("Deny", "id=bob", "GetObject", "/*"))).is(400)
}
