package s3

import (
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/test/testkit"
)

const (
	encrypted   = "X-Amz-Server-Side-Encryption: AES256"
	siteOfIndex = "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix>" +
		"</IndexDocument></WebsiteConfiguration>"
)

func encryptionWith(byDefault ...string) string {
	return element("ServerSideEncryptionConfiguration",
		element("Rule", element("ApplyServerSideEncryptionByDefault", byDefault...)))
}

// privatize makes the caller's bucket private as an administrator does.
func (c caller) privatize() {
	c.t.Helper()
	testkit.Must(c.t, c.stored().Privatize(authz.AsOperator(c.t.Context())))
}

// private makes the caller's empty bucket private.
func (c caller) private() caller {
	c.t.Helper()
	c.send("PUT ?encryption", encryptionWith(element("SSEAlgorithm", "AES256"))).is(200)
	return c
}

// hidesCid checks a success that is about private content.
func (r response) hidesCid() response {
	r.t.Helper()
	return r.is(200, encrypted, "!Cid: ", "!bafkrei", "!bafybei")
}

func (c caller) storedObject(key string) buckets.Object {
	c.t.Helper()
	o, err := c.stored().Get(authz.AsOperator(c.t.Context()), key, "")
	testkit.Must(c.t, err)
	return o
}

func testEncryption(c caller) {
	const absent = "ServerSideEncryptionConfigurationNotFoundError"
	aes := element("SSEAlgorithm", "AES256")
	for document, status := range map[string]int{
		encryptionWith(element("SSEAlgorithm", "aws:kms")):  501,
		encryptionWith(aes, element("KMSMasterKeyID", "k")): 501,
		encryptionWith(aes, element("Other", "x")):          501,
		encryptionWith(aes, aes):                            400,
		encryptionWith():                                    400,
		"<ServerSideEncryptionConfiguration>":               400,
	} {
		c.send("PUT ?encryption", document).is(status)
	}
	for _, other := range []caller{c.as(c.bob), c.anonymous()} {
		other.send("PUT ?encryption", encryptionWith(aes)).denied()
		other.do("GET ?encryption").denied()
		other.do("DELETE ?encryption").denied()
	}
	c.do("GET ?encryption").fails(404, absent)

	c.private().do("GET ?encryption").lists("SSEAlgorithm", "AES256")
	c.put("a", hello).hidesCid().is(200, helloTag)
	c.do("GET /a").hidesCid().shows(200, hello)
	c.do("HEAD /a").hidesCid()
	c.do("GET /a", "Range: bytes=1-3").shows(206, hello[1:4])
	c.send("PUT /a?encryption", "<ObjectEncryption/>").is(501)
	c.send("PUT /car", "x", "X-Amz-Meta-Import: car").is(400, "needs a bucket on IPFS")
	c.send("PUT ?website", siteOfIndex).is(409, "needs a bucket on IPFS")
	c.do("DELETE ?encryption").is(204)
	c.do("GET ?encryption").lists("SSEAlgorithm", "AES256")
	c.put("b", hello).hidesCid()

	site := c.withNewBucket("-site")
	site.put("secret", hello, encrypted)
	site.send("PUT ?website", siteOfIndex).is(200)
	site.send("PUT ?encryption", encryptionWith(aes)).is(409, "is a website")
	site.send("PUT /a", hello, encrypted).is(409, "is a website")
	site.do("GET ?encryption").fails(404, absent)
	name, err := site.stored().Website(authz.AsOperator(c.t.Context()))
	const emptyFolder = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
	if err != nil || name.Current().Cid != emptyFolder {
		c.t.Errorf("got the website %+v, %v, want none of the private object", name.Current(), err)
	}
}

// Each way to upload obeys the header, also in a bucket on IPFS.
func testEncryptedUploads(c caller) {
	c.put("source", hello).is(200, helloCID, "!"+encrypted)
	copied := "X-Amz-Copy-Source: BUCKET/source"
	for way, upload := range map[string]func(header string) response{
		"put":  func(h string) response { return c.send("PUT /put", hello, h) },
		"copy": func(h string) response { return c.do("PUT /copy", copied, h) },
		"multipart": func(h string) response {
			if h != encrypted {
				return c.do("POST /multipart?uploads", h)
			}
			u := c.beginUpload("multipart", h)
			u.sendPart(1, "", copied).hidesCid()
			u.sendPart(1, hello).hidesCid()
			return u.complete(partElement(1, helloTag))
		},
	} {
		for _, other := range []string{"X-Amz-Server-Side-Encryption: aws:kms",
			"X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id: k",
			"X-Amz-Server-Side-Encryption-Customer-Algorithm: AES256"} {
			upload(other).is(501)
		}
		c.do("HEAD /" + way).is(404)
		upload(encrypted).hidesCid()
		c.do("GET /"+way).hidesCid().shows(200, hello)
	}
	plain := c.beginUpload("plain")
	plain.sendPart(1, hello, encrypted).is(400, "began without encryption")
	plain.sendPart(1, hello).is(200)
	plain.complete(partElement(1, helloTag), encrypted).is(400, "began without encryption")
	c.do("PUT /renamed", "X-Amz-Copy-Source: BUCKET/put").hidesCid()
	moved := c.beginUpload("moved") // as aws s3 mv does with a large object
	moved.sendPart(1, "", "X-Amz-Copy-Source: BUCKET/put").hidesCid()
	moved.complete(partElement(1, helloTag)).hidesCid()
	if !c.storedObject("moved").StaysPrivate {
		c.t.Error("a copy in parts has lost its encryption")
	}
	c.do("PUT /source", copied, encrypted).hidesCid()
	c.do("GET ?encryption").is(404)
}

func testCopiesAcrossKinds(c caller) {
	first, second := c.withNewBucket("-first").private(), c.withNewBucket("-second").private()
	text := strings.Repeat("0123456789", 60_000)
	root := c.put("a", text).header.Get("X-Amz-Meta-Cid")
	from := func(source caller) string { return "X-Amz-Copy-Source: " + source.bucket + "/a" }
	first.do("PUT /a", from(c)).hidesCid()
	second.do("PUT /a", from(first)).hidesCid()
	if a, b := first.storedObject("a"), second.storedObject("a"); a.Content != b.Content {
		c.t.Errorf("a copy between private buckets has %+v, want %+v", b.Content, a.Content)
	}
	first.do("DELETE /a").is(204)
	second.do("GET /a").shows(200, text)
	second.do("PUT /b", from(second), "X-Amz-Checksum-Algorithm: SHA256").hidesCid()
	second.do("GET /b").shows(200, text)
	c.do("PUT /b", from(second)).is(200, "X-Amz-Meta-Cid: "+root, "!"+encrypted)
}

// A client keeps its own metadata cid, but not one that it has only sent back.
func testOwnCid(c caller) {
	const own = "X-Amz-Meta-Cid: customer-17"
	echo, told := "X-Amz-Meta-Cid: "+helloCID, "X-Amz-Ipfs-Cid: "+helloCID
	c.put("own", hello, own).is(200, told)
	c.do("PUT /copy", "X-Amz-Copy-Source: BUCKET/own").is(200)
	u := c.beginUpload("parts", own)
	u.sendPart(1, hello).is(200)
	u.complete(partElement(1, helloTag)).is(200)
	for _, key := range []string{"own", "copy", "parts"} {
		c.do("HEAD /"+key).is(200, own, told, "!"+echo)
	}
	c.put("foreign", "other content", echo)
	c.do("HEAD /foreign").is(200, echo)

	c.put("edited", hello, echo)
	hidden := c.withNewBucket("-private").private()
	hidden.do("PUT /a", "X-Amz-Copy-Source: "+c.bucket+"/edited", echo,
		"X-Amz-Metadata-Directive: REPLACE")
	hidden.do("HEAD /a").hidesCid()
	hidden.put("own", hello, own)
	hidden.do("HEAD /own").is(200, own, "!"+told)
	c.put("edited", "new content", echo)
	c.do("HEAD /edited").is(200, "X-Amz-Meta-Cid: bafk", "!"+echo)
}
