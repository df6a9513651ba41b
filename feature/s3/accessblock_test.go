package s3

import (
	"errors"

	"github.com/underlay/underlay/consensus"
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
		c.ask("GET ?publicAccessBlock").is(200, element(setting, "true"))
	}
	stranger, bob := c.anonymous(), c.as(c.bob)
	c.put("a", hello)
	c.send("PUT ?publicAccessBlock", document("BlockEverything", "true")).is(501)
	c.send("PUT ?publicAccessBlock", document("BlockPublicAcls", "perhaps")).is(400)
	bob.send("PUT ?publicAccessBlock", document("BlockPublicAcls", "true")).denied()
	c.ask("GET ?publicAccessBlock").fails(404, absent)

	c.ask("PUT ?acl", "X-Amz-Acl: public-read").is(200)
	block("BlockPublicAcls")
	stranger.ask("GET /a").is(200)
	for _, line := range []string{"PUT ?acl", "PUT /b", "PUT /a?acl", "POST /b?uploads"} {
		c.ask(line, "X-Amz-Acl: public-read").is(403, "BlockPublicAcls")
	}
	block("IgnorePublicAcls")
	stranger.ask("GET /a").denied()
	bob.ask("GET /a").denied()
	bob.ask("DELETE ?publicAccessBlock").denied()
	c.ask("DELETE ?publicAccessBlock").is(204)
	stranger.ask("GET /a").is(200)
	c.ask("PUT ?acl", "X-Amz-Acl: private").is(200)

	c.send("PUT ?policy", policy("Allow", "*")).is(204)
	block("BlockPublicPolicy")
	stranger.ask("GET /a").is(200)
	c.send("PUT ?policy", policy("Allow", "*")).is(403, "BlockPublicPolicy")
	c.ask("GET ?encryption").is(404)

	other := c.withNewBucket("-denied")
	other.send("PUT ?policy", `{"Statement":[{"Effect":"Deny","Principal":"*",`+
		`"Action":"s3:PutEncryptionConfiguration","Resource":"arn:aws:s3:::BUCKET"}]}`).is(204)
	other.send("PUT ?publicAccessBlock", document("RestrictPublicBuckets", "true")).denied()

	block("RestrictPublicBuckets")
	stranger.ask("GET /a").denied()
	bob.ask("GET /a").denied()
	c.ask("GET /a").shows(200, hello)
	c.put("b", hello).hidesCid()
	err := c.stored().SetKind(consensus.AsOperator(c.t.Context()), buckets.OnIPFS)
	if !errors.Is(err, buckets.ErrBlocked) {
		c.t.Errorf("put a restricted bucket on IPFS: got %v", err)
	}
	block("BlockPublicPolicy")
	c.send("PUT ?policy", policy("Deny", "*")).is(204)
	c.send("PUT ?policy", policy("Allow", "bob")).is(204)
	block("RestrictPublicBuckets")
	bob.ask("GET /a").is(200)
}
