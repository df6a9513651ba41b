package s3

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"strings"
)

// multipartUpload is an unfinished upload.
type multipartUpload struct {
	caller
	id, path string
}

func (c caller) beginUpload(key string, headers ...string) multipartUpload {
	c.t.Helper()
	id := c.do("POST /"+key+"?uploads", headers...).is(200).texts("UploadId")
	return multipartUpload{c, id, "/" + key + "?uploadId=" + id}
}

func (u multipartUpload) sendPart(number int, content string, headers ...string) response {
	u.t.Helper()
	return u.send(fmt.Sprint("PUT ", u.path, "&partNumber=", number), content, headers...)
}

func (u multipartUpload) complete(parts string, headers ...string) response {
	u.t.Helper()
	return u.send("POST "+u.path, element("CompleteMultipartUpload", parts), headers...)
}

func partElement(number int, etag string, more ...string) string {
	return element("Part", element("PartNumber", fmt.Sprint(number)), element("ETag", etag),
		strings.Join(more, ""))
}

func testMultipart(c caller) {
	first := strings.Repeat("0123456789", 1<<19) + "!" // ends within a leaf
	c.put("source", "say hello to all")
	u := c.beginUpload("a", "Content-Type: text/plain", "X-Amz-Checksum-Algorithm: CRC32",
		"X-Amz-Checksum-Type: FULL_OBJECT")
	tag := u.sendPart(1, first).is(200).header.Get("Etag")
	u.sendPart(2, "left out").is(200)
	u.sendPart(7, "replaced").is(200)
	u.sendPart(7, "", "X-Amz-Copy-Source: BUCKET/source", "X-Amz-Copy-Source-Range: bytes=4-8").is(200)
	c.do("GET "+u.path).lists("PartNumber|Size", "1 5242881 2 8 7 5")
	c.do("GET "+u.path+"&part-number-marker=1&max-parts=1").
		lists("PartNumber|NextPartNumberMarker|IsTruncated", "2 true 2")
	c.do("GET /a").fails(404, "NoSuchKey")

	sum := crc32.NewIEEE()
	fmt.Fprint(sum, first, hello)
	whole := base64.StdEncoding.EncodeToString(sum.Sum(nil))
	parts := partElement(1, tag) + partElement(7, helloTag)
	single := c.put("single", first+hello).header.Get("X-Amz-Meta-Cid")
	for range 2 { // a client may repeat it
		u.complete(parts).lists("ChecksumCRC32", whole).is(200, "X-Amz-Meta-Cid: "+single)
	}
	c.do("GET /a").shows(200, first+hello).is(200, "text/plain", `-2"`)
	c.do("GET /a?partNumber=2", wantsSums).shows(206, hello).
		is(206, "Parts-Count: 2", "bytes 5242881-5242885/5242886", "Crc32: "+helloCRC)
	c.do("GET /a?attributes", "X-Amz-Object-Attributes: ObjectParts", "X-Amz-Part-Number-Marker: 1").
		lists("Size|PartsCount", "5 2")
	u.sendPart(3, "late").fails(404, "NoSuchUpload")
	c.put("a", hello)
	u.complete(parts).fails(404, "NoSuchUpload")
}

func testBadCompletions(c caller) {
	c.put("a", "before")
	u := c.beginUpload("a")
	u.sendPart(1, hello).is(200, helloTag)
	u.sendPart(2, hello).is(200)
	one, two := partElement(1, helloTag), partElement(2, helloTag)
	u.complete("").fails(400, "MalformedXML")
	u.complete(element("Part", element("PartNumber", "1"))).fails(400, "MalformedXML")
	u.complete(partElement(0, helloTag)).fails(400, "InvalidArgument")
	u.complete(partElement(3, helloTag)).fails(400, "InvalidPart")
	u.complete(partElement(1, wrongTag)).fails(400, "InvalidPart")
	u.complete(one+two).fails(400, "EntityTooSmall")
	u.complete(one, "X-Amz-Mp-Object-Size: 6").fails(400, "InvalidRequest")
	u.complete(one, "If-None-Match: *").fails(412, "PreconditionFailed")
	c.do("GET /a").shows(200, "before")

	c.do("DELETE /other?uploadId="+u.id).fails(404, "NoSuchUpload")
	c.do("DELETE " + u.path).is(204)
	u.complete(one).fails(404, "NoSuchUpload")
}

func testPartChecksums(c caller) {
	u := c.beginUpload("a", "X-Amz-Checksum-Algorithm: SHA256")
	u.sendPart(1, hello).fails(400, "InvalidRequest")
	u.sendPart(1, hello, "X-Amz-Checksum-Crc32: "+helloCRC).fails(400, "InvalidRequest")
	u.sendPart(1, hello, "X-Amz-Checksum-Sha256: "+sha256Of(hello)).is(200, sha256Of(hello))
	with := func(name, sum string) string { return partElement(1, helloTag, element(name, sum)) }
	right := with("ChecksumSHA256", sha256Of(hello))
	u.complete(partElement(1, helloTag)).fails(400, "InvalidRequest")
	u.complete(with("ChecksumCRC32", helloCRC)).fails(400, "BadDigest")
	u.complete(with("ChecksumSHA256", sha256Of("other"))).fails(400, "InvalidPart")
	u.complete(right, "X-Amz-Checksum-Sha256: "+sha256Of(hello)).fails(400, "BadDigest")
	u.complete(right, "X-Amz-Checksum-Type: FULL_OBJECT").fails(400, "InvalidRequest")
	ofPart := sha256.Sum256([]byte(hello))
	u.complete(right).lists("ChecksumSHA256|ChecksumType", sha256Of(string(ofPart[:]))+"-1 COMPOSITE")
}

func testUploadLists(c caller) {
	var ids []string
	for _, key := range []string{"a", "a", "b/1", "b/2", "c"} {
		ids = append(ids, c.beginUpload(key).id)
	}
	c.do("GET ?uploads").lists("UploadId", strings.Join(ids, " "))
	c.do("GET ?uploads&prefix=b/").lists("Key", "b/1 b/2")
	c.do("GET ?uploads&delimiter=/").lists(entries, "a a c b/")
	c.do("GET ?uploads&max-uploads=1").lists("NextKeyMarker|NextUploadIdMarker", "a "+ids[0])
	c.do("GET ?uploads&key-marker=a&upload-id-marker="+ids[0]).lists("Key", "a b/1 b/2 c")
	c.do("GET ?uploads&key-marker=b/&delimiter=/").lists(entries, "c")
}
