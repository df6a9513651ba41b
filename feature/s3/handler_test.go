package s3

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/test/testkit"
)

// through returns a caller that uses a listener with other options.
func (c caller) through(change func(*HandlerOptions)) caller {
	options, other := c.Handler().o, *c.server
	change(&options)
	handler, err := NewHandler(options)
	testkit.Must(c.t, err)
	web := httptest.NewServer(handler)
	c.t.Cleanup(web.Close)
	other.url, c.server = web.URL, &other
	return c
}

func testChosenRegion(c caller) {
	c = c.through(func(o *HandlerOptions) { o.Region = "main" })
	c.sendFrom("main", "PUT /a", hello).is(200)
	c.anonymous().do(c.linkFrom("main", "GET /a?x-amz-checksum-mode=ENABLED")).is(200)
	c.do("GET /a").is(400, "<Region>main</Region>")
	c.follow("GET /a?", "").is(400, "main")
	c.follow("GET /a?x-amz-checksum-mode=ENABLED", "").is(400, "main")
	c.postForm(c.signedFields(`{"key":"a"}`), "a", "a", hello).is(400, "main")
	now := time.Now().UTC().Format(time.RFC1123Z)
	c.anonymous().do("GET /a", "Date: "+now,
		"Authorization: AWS ann:"+c.signV2("GET", "", "", now, "/"+c.bucket+"/a")).is(200)
	c.sendFrom("main", "PUT //elsewhere", located("other")).
		fails(400, "IllegalLocationConstraintException")
}

func testClusterOrigins(c caller) {
	const origin, allowed = "Origin: https://a.app.test", "Allow-Origin: https://a.app.test"
	preflight := func(c caller, origin string) response {
		return c.anonymous().do("OPTIONS /a", origin, "Access-Control-Request-Method: PUT",
			"Access-Control-Request-Headers: content-type,x-amz-meta-a")
	}
	preflight(c, origin).is(403)
	c = c.through(func(o *HandlerOptions) { o.Origins = []string{"https://*.app.test"} })
	preflight(c, origin).is(200, allowed)
	preflight(c, "Origin: https://other.test").is(403)
	c.follow("PUT /a?x-amz-meta-a=b", hello, origin).is(200, allowed, "x-amz-version-id, ETag")
	c.anonymous().do("PUT /b?x-amz-meta-a=b&X-Amz-Signature=0", origin).is(400, allowed)
	c.anonymous().do("GET /a", origin).denied()
	c.do("GET ?cors").fails(404, "NoSuchCORSConfiguration")

	own := element("CORSConfiguration", element("CORSRule", element("AllowedMethod", "GET"),
		element("AllowedOrigin", "https://own.test")))
	c.send("PUT ?cors", own).is(200)
	preflight(c, origin).is(403)
	c.storeUnchecked(docCORS, strings.ReplaceAll(own, "AllowedOrigin", "DeniedOrigin"))
	preflight(c, origin).is(403)
}

func testProxies(c caller) {
	c.put("a", hello)
	c.setPolicy(
		rule("Deny", "*", "GetObject", "/*", `,"Condition":{"Bool":{"aws:SecureTransport":"false"}}`),
		rule("Deny", "*", "GetObject", "/*",
			`,"Condition":{"NotIpAddress":{"aws:SourceIp":"192.0.2.7"}}`))
	both := []string{forwarded.For, forwarded.Proto}
	for _, row := range []struct {
		proxy        string
		headers      []string
		from, scheme string
		want         int
	}{
		{"127.0.0.1/32", both, "192.0.2.7", "https", 200},
		{"127.0.0.1/32", both, "192.0.2.8, 192.0.2.7", "https", 200},
		{"127.0.0.0/8", both, "192.0.2.7, 127.0.0.2", "https", 403}, // a client among the proxies
		{"127.0.0.1/32", both, "192.0.2.7, 192.0.2.8", "https", 403},
		{"127.0.0.1/32", both, "192.0.2.7", "http", 403},
		{"127.0.0.1/32", both[:1], "192.0.2.7", "https", 403},
		{"127.0.0.1/32", both[1:], "192.0.2.7", "https", 403},
		{"10.0.0.0/8", both, "192.0.2.7", "https", 403},
	} {
		proxies := func() forwarded.Options {
			return forwarded.Options{Proxies: []netip.Prefix{netip.MustParsePrefix(row.proxy)},
				Headers: row.headers}
		}
		headers := []string{forwarded.For + ": " + row.from, forwarded.Proto + ": " + row.scheme}
		behind := c.through(func(o *HandlerOptions) { o.Proxies = proxies })
		behind.do("GET /a", headers...).is(row.want)
		behind.follow("GET /a?x-amz-checksum-mode=ENABLED", "", headers...).is(row.want)

		r := c.request("GET", "", headers...).WithContext(authz.WithOwner(c.t.Context(),
			authz.Owner{Name: c.stored().Account, Confined: true}))
		r.RemoteAddr = "127.0.0.1:1"
		may, err := NewDocuments(proxies).Permission(r, c.stored())
		testkit.Must(c.t, err)
		err = may(buckets.AccessRequest{Action: buckets.GetObject, Key: "a"})
		if (err == nil) != (row.want == 200) {
			c.t.Errorf("%v through another API: got %v", row, err)
		}
	}
}

// Clients sign the host as the user has typed it, and the names of balancers have capitals.
func testHostWithCapitals(c caller) {
	c.put("a", hello)
	c.put("healthz", hello)
	for _, row := range []struct{ host, bucket string }{
		{"internal-Cluste-AbC.example:9000", "/" + c.bucket},
		{c.bucket + "." + testDomain, ""},
		{c.bucket + ".S3.Test:9000", ""},
		{strings.ToUpper(c.bucket) + "." + testDomain, ""},
	} {
		host, line := "Host: "+row.host, "GET /"+row.bucket+"/a"
		c.do(line, host).shows(200, hello)
		date := time.Now().UTC().Format(http.TimeFormat)
		c.anonymous().do(line, host, "Date: "+date, "Authorization: AWS "+c.key.ID+":"+
			c.signV2("GET", "", "", date, "/"+c.bucket+"/a")).shows(200, hello)

		r := c.request("GET /"+row.bucket+"/healthz", "", host)
		if got := HealthCheck(r, testDomain); got != "" {
			c.t.Errorf("%s: the key healthz is taken for the health check", row.host)
		}
		if got := c.Handler().Target(r); got != "object" {
			c.t.Errorf("%s: got the target %q, want an object", row.host, got)
		}
	}
}
