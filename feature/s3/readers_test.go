package s3

import (
	"fmt"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/test/testkit"
)

// showsReaders checks the readers that a bucket reports, and compares them with real requests for
// the object pub/a.
func (c caller) showsReaders(want string) {
	c.t.Helper()
	shown, err := c.stored().ToAPIWithStatus(c.asOwner())
	testkit.Must(c.t, err)
	if got := strings.Join(human.OtherReaders(shown), "; "); got != want {
		c.t.Errorf("%s: got the readers %q, want %q", c.bucket, got, want)
	}
	reads := c.anonymous().do("GET /pub/a", "Referer: http://site.test/").status == 200
	if reads != shown.OpenToEverybody() {
		c.t.Errorf("%s: everybody can read: %t, but the readers are %q", c.bucket, reads, want)
	}
	if c.as(c.bob).do("GET /pub/a").status == 200 && want == "" {
		c.t.Errorf("%s: another account can read, but only the owner is listed", c.bucket)
	}
}

func testReaders(c caller) {
	const byPolicy, byACL = "everybody by the policy", "everybody by the ACL"
	const others, limited = "other accounts by the policy", ", with restrictions"
	only := func(statements ...string) opening { return opening{policy: statements} }
	deny := func(keys string, more ...string) string {
		return rule("Deny", "*", "GetObject", keys, more...)
	}
	for i, row := range []struct {
		opening
		want string
	}{
		{opening{}, ""},
		{only(allowAll("/*")...), byPolicy},
		{only(allowAll("*")...), byPolicy},
		{only(rule("Allow", "*", "Get*", "/*")), byPolicy},
		{only(allowAll("/pub/*", allowAll("/*.jpg")...)...), byPolicy + " (*.jpg, pub/*)"},
		{only(rule("Allow", "*", "GetObject", "/*", fromReferer)), byPolicy + limited},
		{only(allowAll("/*", deny("/own/*"))...), byPolicy + limited},
		{only(allowAll("/*", deny("/?"))...), byPolicy + limited},
		{only(allowAll("/pub/*", deny("/p*"))...), ""},
		{only(rule("Allow", "*", "PutObject", "/*"), rule("Allow", "*", "ListBucket", "")), ""},
		{only(rule("Allow", "ann", "GetObject", "/*")), ""},
		{only(rule("Allow", "bob", "GetObject", "/pub/*")), others + " (pub/*)"},
		{only(rule("Allow", "*", "GetObjectVersion", "/*")), others},
		{opening{acl: publicACL}, byACL},
		{opening{acl: publicACL, policy: []string{deny("/own/*")}}, byACL + limited},
		{opening{acl: publicACL, policy: []string{deny("/*")}}, ""},
		{opening{acl: bobsACL}, "other accounts by the ACL"},
		{opening{acl: bobsACL, policy: []string{deny("/own/*")}}, ""},
	} {
		b := c.withPrivateBucket(fmt.Sprint("-", i))
		b.put("pub/a", hello)
		b.open(row.opening)
		b.showsReaders(row.want)
	}

	for setting, o := range map[string]opening{"IgnorePublicAcls": {acl: publicACL},
		"RestrictPublicBuckets": {policy: allowAll("/*")}} {
		b := c.withPrivateBucket("-" + strings.ToLower(setting))
		b.put("pub/a", hello)
		b.open(o)
		b.send("PUT ?publicAccessBlock",
			element("PublicAccessBlockConfiguration", element(setting, "true"))).is(200)
		b.showsReaders("")
	}

	c.put("pub/a", hello)
	c.storeUnchecked(docPolicy, policyWith(rule("Allow", "*", "GetObject", "/*", `,"Unknown":1`)))
	c.showsReaders("everybody with a CID")
	site := c.withNewBucket("-site")
	site.open(opening{website: true})
	site.showsReaders("everybody on the website; everybody with a CID")
	c.privatize()
	c.showsReaders("everybody with a CID") // until its old blocks are collected
}
