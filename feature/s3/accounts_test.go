package s3

// A cached signing key serves only the secret that it was derived from, and only while its access
// key is valid.
func testSigningKeys(c caller) {
	first := c.as(c.newKey(c.t, `{"id": "renewed", "secret": "the first secret"}`))
	first.do("GET //").is(200)
	first.do("GET //", "X-Amz-Security-Token: any").fails(400, "InvalidToken")
	temporary := first
	temporary.key.ID = "ASIA" + first.key.ID
	temporary.do("GET //").fails(400, "InvalidToken")

	c.manage("DELETE s3keys/renewed", "").is(204)
	first.do("GET //").fails(403, "InvalidAccessKeyId")

	second := c.as(c.newKey(c.t, `{"id": "renewed", "secret": "the second secret"}`))
	first.do("GET //").fails(403, "SignatureDoesNotMatch")
	second.do("GET //").is(200)
}
