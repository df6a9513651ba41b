package s3

func testBackslashKeys(c caller) {
	const path = "/..%5C..%5Cx"
	host := "Host: " + c.bucket + "." + testDomain
	c.put(path[1:], hello)
	c.do("GET").lists("Key", `..\..\x`)
	c.do("GET "+path).shows(200, hello)
	c.do("GET /"+path, host).shows(200, hello)
	c.do("GET "+path+"?x-amz-checksum-mode=ENABLED").shows(200, hello)
	c.do("PUT /copy", "X-Amz-Copy-Source: BUCKET"+path).is(200)
	c.do("GET /../../x%5C").is(400)

	wrong := c.ann
	wrong.Secret = "another secret"
	c.as(wrong).do("GET "+path).fails(403, "SignatureDoesNotMatch")
	c.setPolicy(rule("Allow", "*", "GetObject", "/x"))
	c.anonymous().do("GET " + path).denied()
	c.setPolicy(rule("Allow", "*", "GetObject", `/..\\*`))
	c.anonymous().do("GET "+path).shows(200, hello)
	c.do("DELETE " + path).is(204)
	c.do("GET").lists("Key", "copy")
}
