package s3

import (
	"net/http"
	"strings"
	"time"
)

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
