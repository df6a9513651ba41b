package s3

import (
	"net/http"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

func testBuckets(c caller) {
	c.do("PUT").is(200) // as in S3's first region
	c.do("PUT", "X-Amz-Bucket-Object-Lock-Enabled: true").fails(409, "BucketAlreadyOwnedByYou")
	c.as(c.bob).do("PUT").fails(409, "BucketAlreadyExists")
	for _, name := range []string{"ab", "Capital", "a..b", "10.0.0.1", "healthz"} {
		c.do("PUT //"+name).fails(400, "InvalidBucketName")
	}
	second := c.withNewBucket("-second")
	c.as(c.bob).withNewBucket("-of-bob")
	c.do("GET //?prefix=buckets").lists("Name", "buckets buckets-second")
	c.do("GET //?prefix=buckets&max-buckets=1").lists("Name|ContinuationToken", "buckets buckets")
	c.do("GET //?prefix=buckets&continuation-token=buckets").lists("Name", "buckets-second")

	second.put("a", hello)
	second.do("DELETE").fails(409, "BucketNotEmpty")
	second.put("b", hello) // a refused removal leaves the bucket usable
	second.do("DELETE /a").is(204)
	second.do("DELETE /b").is(204)
	second.beginUpload("unfinished")
	second.do("DELETE").is(204)
	second.do("HEAD").is(404)
	c.withNewBucket("-second").do("GET ?uploads").lists("Key", "")
}

// Terraform's provider waits until it reads back the minimum that it has sent with the rules.
func testTransitionMinimum(c caller) {
	const header, varies = "X-Amz-Transition-Default-Minimum-Object-Size: ", "varies_by_storage_class"
	const usual = "all_storage_classes_128K"
	rules := string(document(day))
	for _, step := range []struct{ sent, want string }{{usual, usual}, {varies, varies}} {
		c.send("PUT ?lifecycle", rules, header+step.sent).is(200, step.want)
		c.do("GET ?lifecycle").is(200, step.want)
	}
	c.send("PUT ?lifecycle", string(document("<ID>other</ID>"+day)), header+"small").
		fails(400, "InvalidArgument")
	c.do("GET ?lifecycle").is(200, rules, varies)
	c.send("PUT ?lifecycle", rules).is(200, usual)
	c.do("GET ?lifecycle").is(200, usual)
}

func testLifecycle(c caller) {
	c.do("GET ?lifecycle").fails(404, "NoSuchLifecycleConfiguration")
	rules := string(document("<ID>old logs</ID><Prefix>log</Prefix>" + day))
	c.as(c.bob).send("PUT ?lifecycle", rules).denied()
	c.send("PUT ?lifecycle", rules).is(200)
	c.send("PUT ?lifecycle", string(document("<Transition/>"))).fails(501, "NotImplemented")
	c.do("GET ?lifecycle").is(200, rules)
	c.anonymous().do("GET ?lifecycle").denied()

	c.put("text", hello).is(200, "!X-Amz-Expiration")
	c.put("log", hello).is(200, `rule-id="old%20logs"`)
	head := c.do("HEAD /log")
	written, err := http.ParseTime(head.header.Get("Last-Modified"))
	testkit.Must(c.t, err)
	head.is(200, `expiry-date="`+written.Add(48*time.Hour).Format("Mon, 02 Jan 2006 00:00:00 GMT"))
	c.do("DELETE ?lifecycle").is(204)
	c.do("HEAD /log").is(200, "!X-Amz-Expiration")
}

func testCORS(c caller) {
	rules := func(more string) string {
		return element("CORSConfiguration", element("CORSRule", element("AllowedMethod", "GET"),
			element("AllowedOrigin", "https://app.test"), more))
	}
	preflight := func(origin string) response {
		return c.anonymous().do("OPTIONS /a", "Origin: "+origin, "Access-Control-Request-Method: GET")
	}
	c.send("PUT ?cors", rules(element("DeniedOrigin", "*"))).fails(501, "NotImplemented")
	c.do("GET ?cors").fails(404, "NoSuchCORSConfiguration")
	c.send("PUT ?cors", rules("")).is(200)
	preflight("https://app.test").is(200, "Allow-Origin: https://app.test")
	preflight("https://other.test").is(403)

	c.storeUnchecked(docCORS, rules(element("DeniedOrigin", "*")))
	preflight("https://app.test").is(403)
	c.do("GET ?cors").is(200, "DeniedOrigin")
	c.do("DELETE ?cors").is(204)
	c.do("GET ?cors").fails(404, "NoSuchCORSConfiguration")
}

func testWebsite(c caller) {
	c.do("GET ?website").fails(404, "NoSuchWebsiteConfiguration")
	c.put("index.html", hello)
	c.send("PUT ?website", element("WebsiteConfiguration",
		element("IndexDocument", element("Suffix", "index.html")))).is(200)
	c.do("GET ?website").lists("Suffix", "index.html")
	c.do("DELETE ?website").is(204)
	c.do("GET ?website").fails(404, "NoSuchWebsiteConfiguration")
}
