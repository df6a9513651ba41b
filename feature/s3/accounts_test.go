package s3

// A cached signing key serves only the secret that it was derived from, and only while its access
// key is valid.
func testSigningKeys(c caller) {
	first := c.as(c.newKey(c.t, `{"id": "renewed", "secret": "the first secret"}`))
	first.ask("GET //").is(200)
	first.ask("GET //", "X-Amz-Security-Token: any").fails(400, "InvalidToken")
	temporary := first
	temporary.key.ID = "ASIA" + first.key.ID
	temporary.ask("GET //").fails(400, "InvalidToken")

	c.manage("DELETE s3keys/renewed", "").is(204)
	first.ask("GET //").fails(403, "InvalidAccessKeyId")

	second := c.as(c.newKey(c.t, `{"id": "renewed", "secret": "the second secret"}`))
	first.ask("GET //").fails(403, "SignatureDoesNotMatch")
	second.ask("GET //").is(200)
}
