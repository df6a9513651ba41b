package s3

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// A link for a bucket's host name works for its own key only, whatever the target looks like.
func testLinkTargets(c caller) {
	other := c.withNewBucket("-other")
	other.put("a", "of another bucket")
	c.put("a", hello)
	c.put("x%3A//y", hello)
	c.do("GET /x%3A//y").shows(200, hello)
	c.send("PUT //"+c.bucket+"//else/a", "of another key").is(200)
	host := c.bucket + "." + testDomain
	for _, more := range []string{"", "&x-amz-checksum-mode=ENABLED"} {
		link, err := http.NewRequest(http.MethodGet, "http://"+host+"/a?X-Amz-Expires=600"+more, nil)
		testkit.Must(c.t, err)
		signed, _, err := signerOfS3().PresignHTTP(c.t.Context(), c.credentials(), link,
			unsignedPayload, "s3", testRegion, time.Now())
		testkit.Must(c.t, err)
		_, query, _ := strings.Cut(signed, "?")
		get := func(path, extra string) response {
			r := c.anonymous().request("GET", "", "Host: "+host)
			r.URL = &url.URL{Scheme: "http", Host: r.URL.Host, Path: path, RawQuery: query + extra}
			return c.roundTrip(r)
		}
		get("/a", "").shows(200, hello)
		for _, path := range []string{"//" + other.bucket + "." + testDomain + "/a", "//else/a"} {
			get(path, "&X-Amz-Algorithm=://").is(403, "!of another")
		}
	}
}

// A request that was authorized for a version without a retention does not lift that of the next.
func testRetentionRace(c caller) {
	c = c.withNewBucket("-on", "X-Amz-Bucket-Object-Lock-Enabled: true")
	until := "X-Amz-Object-Lock-Retain-Until-Date: " +
		time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	for range 10 {
		c.put("a", hello)
		var lifting sync.WaitGroup
		for range 8 {
			lifting.Go(func() {
				for range 3 {
					c.send("PUT /a?retention", "<Retention/>")
				}
			})
		}
		version := c.put("a", hello, "X-Amz-Object-Lock-Mode: COMPLIANCE", until).version()
		lifting.Wait()
		c.do("HEAD /a?versionId="+version).is(200, "Lock-Mode: COMPLIANCE")
	}
}
