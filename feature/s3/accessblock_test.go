package s3

import (
	"errors"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
)

func testAccessBlock(c caller) {
	const absent = "NoSuchPublicAccessBlockConfiguration"
	policy := func(effect, who string) string {
		return `{"Statement":[{"Effect":"` + effect + `","Principal":"` + who +
			`","Action":"s3:GetObject","Resource":"arn:aws:s3:::BUCKET/*"}]}`
	}
	document := func(setting, value string) string {
		return element("PublicAccessBlockConfiguration", element(setting, value))
	}
	block := func(setting string) {
		c.send("PUT ?publicAccessBlock", document(setting, "true")).is(200)
		c.do("GET ?publicAccessBlock").is(200, element(setting, "true"))
	}
	stranger, bob := c.anonymous(), c.as(c.bob)
	c.put("a", hello)
	c.send("PUT ?publicAccessBlock", document("BlockEverything", "true")).is(501)
	c.send("PUT ?publicAccessBlock", document("BlockPublicAcls", "perhaps")).is(400)
	bob.send("PUT ?publicAccessBlock", document("BlockPublicAcls", "true")).denied()
	c.do("GET ?publicAccessBlock").fails(404, absent)

	c.do("PUT ?acl", "X-Amz-Acl: public-read").is(200)
	block("BlockPublicAcls")
	stranger.do("GET /a").is(200)
	for _, line := range []string{"PUT ?acl", "PUT /b", "PUT /a?acl", "POST /b?uploads"} {
		c.do(line, "X-Amz-Acl: public-read").is(403, "BlockPublicAcls")
	}
	block("IgnorePublicAcls")
	stranger.do("GET /a").denied()
	bob.do("GET /a").denied()
	bob.do("DELETE ?publicAccessBlock").denied()
	c.do("DELETE ?publicAccessBlock").is(204)
	stranger.do("GET /a").is(200)
	c.do("PUT ?acl", "X-Amz-Acl: private").is(200)

	c.send("PUT ?policy", policy("Allow", "*")).is(204)
	block("BlockPublicPolicy")
	stranger.do("GET /a").is(200)
	c.send("PUT ?policy", policy("Allow", "*")).is(403, "BlockPublicPolicy")
	c.do("GET ?encryption").is(404)

	other := c.withNewBucket("-denied")
	other.send("PUT ?policy", `{"Statement":[{"Effect":"Deny","Principal":"*",`+
		`"Action":"s3:PutEncryptionConfiguration","Resource":"arn:aws:s3:::BUCKET"}]}`).is(204)
	other.send("PUT ?publicAccessBlock", document("RestrictPublicBuckets", "true")).denied()

	c.privatize()
	block("RestrictPublicBuckets")
	stranger.do("GET /a").denied()
	bob.do("GET /a").denied()
	c.do("GET /a").shows(200, hello)
	c.put("b", hello).hidesCid()
	err := c.stored().SetKind(authz.AsOperator(c.t.Context()), buckets.OnIPFS)
	if !errors.Is(err, buckets.ErrBlocked) {
		c.t.Errorf("put a restricted bucket on IPFS: got %v", err)
	}
	block("BlockPublicPolicy")
	c.send("PUT ?policy", policy("Deny", "*")).is(204)
	c.send("PUT ?policy", policy("Allow", "bob")).is(204)
	block("RestrictPublicBuckets")
	bob.do("GET /a").is(200)
}
