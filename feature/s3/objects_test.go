package s3

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/test/testkit"
)

// The content of most objects, with its ETag, its CRC32, and its CID from `ipfs add`.
const (
	hello     = "hello"
	helloTag  = `"5d41402abc4b2a76b9719d911017c592"`
	helloCRC  = "NhCmhg=="
	helloCID  = "bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq"
	wrongTag  = `"00000000000000000000000000000000"`
	wantsSums = "X-Amz-Checksum-Mode: ENABLED"
)

func sha256Of(content string) string {
	sum := sha256.Sum256([]byte(content))
	return base64.StdEncoding.EncodeToString(sum[:])
}

func testObjects(c caller) {
	headers := []string{"Content-Type: text/plain", "Cache-Control: max-age=5", "Content-Language: de",
		"Content-Disposition: inline", "X-Amz-Meta-Colour: green"}
	c.put("a", hello, headers...).is(200, "Etag: "+helloTag, "X-Amz-Meta-Cid: "+helloCID)
	c.do("GET /a").shows(200, hello).is(200, headers...).is(200, helloCID, "!X-Amz-Version-Id")
	c.do("HEAD /a").shows(200, "").is(200, headers...).is(200, "Content-Length: 5")
	c.do("GET //a", "Host: BUCKET."+testDomain).shows(200, hello)
	c.do("GET /a?attributes", "X-Amz-Object-Attributes: ObjectSize,ETag").
		lists("ETag|ObjectSize|StorageClass", strings.Trim(helloTag, `"`)+" 5")

	c.put("a", "", "Content-Encoding: gzip, aws-chunked")
	c.do("GET /a").shows(200, "").
		is(200, "Content-Type: "+defaultContentType, "Content-Encoding: gzip\r", "!green", "!max-age")
	c.put("folder/", "")
	c.do("HEAD /folder/").is(200, "Content-Type: application/x-directory")
	c.do("GET /folder").fails(404, "NoSuchKey")
}

func testConditionalReads(c caller) {
	c.put("a", hello)
	written, err := http.ParseTime(c.do("HEAD /a").header.Get("Last-Modified"))
	testkit.Must(c.t, err)
	at, before := written.Format(http.TimeFormat), written.Add(-time.Second).Format(http.TimeFormat)
	for _, row := range []struct {
		status  int
		headers []string
	}{
		{200, []string{"If-Match: " + helloTag}},
		{200, []string{"If-Match: *"}},
		{200, []string{"If-Match: " + wrongTag + ", " + helloTag}},
		{412, []string{"If-Match: " + wrongTag}},
		{412, []string{"If-Match: W/" + helloTag}},
		{200, []string{"If-None-Match: " + wrongTag}},
		{304, []string{"If-None-Match: *"}},
		{304, []string{"If-None-Match: " + wrongTag + ", W/" + helloTag}},
		{200, []string{"If-Modified-Since: " + before}},
		{304, []string{"If-Modified-Since: " + at}},
		{200, []string{"If-Unmodified-Since: " + at}},
		{412, []string{"If-Unmodified-Since: " + before}},
		{200, []string{"If-Match: " + helloTag, "If-Unmodified-Since: " + before}},
		{304, []string{"If-None-Match: " + helloTag, "If-Modified-Since: " + before}},
		{200, []string{"If-None-Match: " + wrongTag, "If-Modified-Since: " + at}},
	} {
		for _, line := range []string{"GET /a", "HEAD /a"} {
			if got := c.do(line, row.headers...); got.status != row.status {
				c.t.Errorf("%s with %q: got status %d, want %d", line, row.headers, got.status, row.status)
			}
		}
	}
	c.do("GET /a", "If-None-Match: "+helloTag).shows(304, "").is(304, "Etag: "+helloTag)
}

func testConditionalWrites(c caller) {
	c.send("PUT /a", "new", "If-Match: "+helloTag).fails(404, "NoSuchKey")
	c.put("a", hello, "If-None-Match: *")
	c.send("PUT /a", "new", "If-None-Match: *").fails(412, "PreconditionFailed")
	c.send("PUT /a", "new", "If-Match: "+wrongTag).fails(412, "PreconditionFailed")
	c.do("DELETE /a", "If-Match: "+wrongTag).fails(412, "PreconditionFailed")
	c.do("DELETE /a", "X-Amz-If-Match-Size: 4").fails(412, "PreconditionFailed")
	c.do("GET /a").shows(200, hello)
	tag := c.put("a", "new", "If-Match: "+helloTag).header.Get("Etag")
	c.do("DELETE /a", "If-Match: "+tag).is(204)
	c.do("GET /a").fails(404, "NoSuchKey")
}

func testRanges(c caller) {
	c.put("a", hello)
	for _, row := range []struct{ asked, sent, body string }{
		{"0-0", "0-0", "h"}, {"1-3", "1-3", "ell"}, {"3-", "3-4", "lo"}, {"-2", "3-4", "lo"},
		{"2-99", "2-4", "llo"}, {"-99", "0-4", hello},
	} {
		c.do("GET /a", "Range: bytes="+row.asked).shows(206, row.body).
			is(206, "Content-Range: bytes "+row.sent+"/5")
	}
	c.do("GET /a", "Range: bytes=5-").fails(416, "InvalidRange")
	c.do("GET /a", "Range: lines=1-2").shows(200, hello)
	c.do("GET /a", "Range: bytes=1-1", "If-Range: "+helloTag).shows(206, "e")
	c.do("GET /a", "Range: bytes=1-1", "If-Range: "+wrongTag).shows(200, hello)
	c.do("GET /a", "Range: bytes=1-1", wantsSums).is(206, "!X-Amz-Checksum")
	c.do("GET /a?partNumber=1").shows(206, hello)
	c.do("GET /a?partNumber=2").fails(416, "InvalidPartNumber")

	const leaf = 256 << 10
	long := strings.Repeat("0123456789", leaf/4)
	c.put("long", long)
	c.do("GET /long", fmt.Sprintf("Range: bytes=%d-%d", leaf-3, 2*leaf+2)).
		shows(206, long[leaf-3:2*leaf+3])
}

func testCopies(c caller) {
	const source = "X-Amz-Copy-Source: BUCKET/a%20b"
	c.put("a%20b", hello, "Content-Type: text/plain", "X-Amz-Meta-Of: source", "X-Amz-Tagging: k=v",
		"Cache-Control: no-cache", "X-Amz-Website-Redirect-Location: /elsewhere")
	c.put("same", "", source, "X-Amz-Meta-Of: ignored").is(200, helloCID)
	c.do("GET /same").shows(200, hello).
		is(200, "text/plain", "Of: source", "Tagging-Count: 1", "no-cache", "!/elsewhere")
	c.put("other", "", source, "X-Amz-Metadata-Directive: REPLACE", "X-Amz-Meta-Of: copy",
		"X-Amz-Tagging-Directive: REPLACE", "X-Amz-Checksum-Algorithm: SHA256")
	c.do("GET /other", wantsSums).
		is(200, "Of: copy", sha256Of(hello), "!text/plain", "!Tagging-Count", "!no-cache")

	c.do("PUT /a%20b", source).fails(400, "InvalidRequest")
	c.do("PUT /new", "X-Amz-Copy-Source: BUCKET/missing").fails(404, "NoSuchKey")
	c.do("PUT /new", source, "X-Amz-Copy-Source-If-Match: "+wrongTag).fails(412, "PreconditionFailed")
	c.do("PUT /new", source, "X-Amz-Copy-Source-If-None-Match: "+helloTag).
		fails(412, "PreconditionFailed")
	c.do("PUT /new", source, "X-Amz-Source-Expected-Bucket-Owner: bob").denied()
	c.do("GET /new").fails(404, "NoSuchKey")

	hers := "X-Amz-Copy-Source: " + c.bucket + "/same"
	c.as(c.bob).withNewBucket("-of-bob").do("PUT /new", hers).denied()
	second := c.withNewBucket("-second")
	second.put("new", "", hers)
	c.do("DELETE /same").is(204)
	second.do("GET /new").shows(200, hello)
}

func testChecksums(c caller) {
	for name, sum := range map[string]string{"Crc32": helloCRC, "Sha256": sha256Of(hello)} {
		header := "X-Amz-Checksum-" + name + ": " + sum
		c.put(name, hello, header).is(200, header)
		c.send("PUT /"+name, "other", header).fails(400, "BadDigest")
		c.do("GET /"+name, wantsSums).shows(200, hello).is(200, header, "Type: FULL_OBJECT")
		c.do("GET /"+name).is(200, "!"+header)
	}
	c.put("default", hello).is(200, "X-Amz-Checksum-Crc64nvme: M3eFcAZSQlc=")
	c.send("PUT /bad", "other", "Content-Md5: XUFAKrxLKna5cZ2REBfFkg==").fails(400, "BadDigest")
	c.send("PUT /bad", hello, "X-Amz-Content-Sha256: "+strings.Repeat("0", 64)).
		fails(400, "XAmzContentSHA256Mismatch")

	chunked := func(key, sum string) response {
		return c.send("PUT /"+key, "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:"+sum+"\r\n\r\n",
			"X-Amz-Content-Sha256: STREAMING-UNSIGNED-PAYLOAD-TRAILER", "Content-Encoding: aws-chunked",
			"X-Amz-Trailer: x-amz-checksum-crc32", "X-Amz-Decoded-Content-Length: 5")
	}
	chunked("trailer", helloCRC).is(200, helloCID, "Crc32: "+helloCRC)
	chunked("bad", "AAAAAA==").fails(400, "BadDigest")
	c.do("GET /bad").fails(404, "NoSuchKey")
}

func testDeletions(c caller) {
	object := func(key string, more ...string) string {
		return element("Object", element("Key", key), strings.Join(more, ""))
	}
	for _, key := range []string{"a", "b", "c"} {
		c.put(key, hello)
	}
	refused := object("b", element("ETag", wrongTag))
	c.send("POST ?delete", element("Delete", object("a"), refused, object("missing"))).
		lists("Key|Code", "a missing PreconditionFailed b")
	c.send("POST ?delete", element("Delete", element("Quiet", "true"), refused, object("c"))).
		lists("Key|Code", "PreconditionFailed b")
	c.send("POST ?delete", element("Delete", strings.Repeat(object("b"), maxPage+1))).is(400)
	c.do("DELETE /missing").is(204)
	c.do("GET").lists("Key", "b")
}

func testRefusals(c caller) {
	c.do("GET //no-such-bucket/a").fails(404, "NoSuchBucket")
	c.send("PUT /"+strings.Repeat("k", 1025), hello).fails(400, "KeyTooLongError")
	c.send("PUT /a", hello, "X-Amz-Meta-Name: \xff").fails(400, "InvalidArgument")
	c.send("PUT /a", hello, "X-Pad: "+strings.Repeat("x", maxHeaderBytes)).
		fails(400, "RequestHeaderSectionTooLarge")
	c.send("PUT /a", hello, "X-Amz-Write-Offset-Bytes: 5").fails(501, "NotImplemented")
	c.send("PUT /a?append", hello).fails(501, "NotImplemented")
	c.send("PUT /a", hello, "X-Amz-Object-Lock-Legal-Hold: ON").fails(400, "InvalidRequest")
	c.send("PUT /a", "not a CAR file", "X-Amz-Meta-Import: car").is(400, "import=car needs")
	huge := testkit.TextCAR(strings.Repeat("x", blocks.MaxSize+1))
	c.send("PUT /a", string(huge), "X-Amz-Meta-Import: car").is(400, "is too large")
	rootless := testkit.CAR([]cid.Cid{cid.MustParse(carfile.Placeholder)}, nil)
	c.send("PUT /a", string(rootless), "X-Amz-Meta-Import: car").is(400, "with one root")
	c.do("GET /a?versionId=short").fails(400, "InvalidArgument")
	c.do("GET").lists("Key", "")
}
