package s3

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// signV2 signs the lines of a request's canonical form.
func (c caller) signV2(lines ...string) string {
	mac := hmac.New(sha1.New, []byte(c.key.Secret))
	mac.Write([]byte(strings.Join(lines, "\n")))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

func testSignatureV2(c caller) {
	now, path := time.Now().UTC().Format(http.TimeFormat), "/"+c.bucket
	send := func(line, body, signature string, headers ...string) response {
		headers = append([]string{"Date: " + now, "Authorization: AWS ann:" + signature}, headers...)
		return c.roundTrip(c.anonymous().request(line, body, headers...))
	}
	write := c.signV2("PUT", "", "text/plain", now, "x-amz-meta-a:1", "x-amz-meta-b:2", path+"/a%20b")
	headers := []string{"Content-Type: text/plain", "X-Amz-Meta-B: 2", "X-Amz-Meta-A: 1"}
	send("PUT /a%20b", hello, write, headers[:2]...).fails(403, "SignatureDoesNotMatch")
	send("PUT /other", hello, write, headers...).fails(403, "SignatureDoesNotMatch")
	send("PUT /a%20b", hello, write, headers...).is(200, helloTag)

	read := c.signV2("GET", "", "", now, path+"/a%20b")
	send("GET /a%20b", "", read).shows(200, hello).is(200, headers...)
	send("GET //a%20b", "", read, "Host: BUCKET."+testDomain).shows(200, hello)
	send("GET /a%20b?acl", "", read).fails(403, "SignatureDoesNotMatch")
	send("GET /a%20b?retention", "", read).denied() // the signature does not cover this parameter
	send("GET /a%20b?acl", "", c.signV2("GET", "", "", now, path+"/a%20b?acl")).is(200, "FULL_CONTROL")
	send("GET ?prefix=a", "", c.signV2("GET", "", "", now, path+"/")).lists("Key", "a b")

	old := time.Now().UTC().Add(-time.Hour).Format(http.TimeFormat)
	send("GET /a%20b", "", c.signV2("GET", "", "", old, path+"/a%20b"), "Date: "+old).
		fails(403, "RequestTimeTooSkewed")
}

func testLinks(c caller) {
	c.put("a", hello)
	c.put("b", hello)
	for version, link := range map[string]func(expires time.Time) string{
		"2": func(expires time.Time) string {
			end := fmt.Sprint(expires.Unix())
			return url.Values{"AWSAccessKeyId": {"ann"}, "Expires": {end},
				"Signature": {c.signV2("GET", "", "", end, "/"+c.bucket+"/a")}}.Encode()
		},
		"4": func(expires time.Time) string {
			r := c.anonymous().request("GET /a?X-Amz-Expires=7200", "")
			signed, _, err := signerOfS3().PresignHTTP(c.t.Context(), c.credentials(), r,
				"UNSIGNED-PAYLOAD", "s3", testRegion, expires.Add(-2*time.Hour))
			testkit.Must(c.t, err)
			_, query, _ := strings.Cut(signed, "?")
			return query
		},
	} {
		valid, expired := link(time.Now().Add(time.Hour)), link(time.Now().Add(-time.Minute))
		c.anonymous().do("GET /a?"+valid).shows(200, hello)
		c.anonymous().do("GET /a?"+expired).is(403, "expired")
		for _, line := range []string{"GET /b?", "DELETE /a?", "GET /a?tagging&"} {
			if got := c.anonymous().do(line + valid); got.status != 400 && got.status != 403 {
				c.t.Errorf("%s with a link of version %s to a: got status %d", line, version, got.status)
			}
		}
	}
}
