package s3test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// ownProxies poses as the only client that a policy admits, while the trusted proxies change.
func ownProxies(t *testing.T, c *cluster, u user) {
	c.do(t, u, "PUT /office", "")
	c.do(t, u, "PUT /office/key", "content")
	c.do(t, u, "PUT /office?policy", policyOf(statement("Allow", "GetObject", "office/*",
		`,"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.7"}}`)))
	p := c.Peers[0]
	for _, step := range []struct{ section, proxy, want string }{
		{"gateway", "127.0.0.1", "200"},
		{"s3", "none", "403"},
		{"s3", "127.0.0.1", "200"},
		{"s3", "192.0.2.1", "403"},
	} {
		c.Reconfigure(p, step.section, "trusted_proxies", []string{step.proxy})
		itest.Eventually(t, time.Minute, func() error {
			got := exchange(t, newRequest(t, p.S3, "GET /office/key", "", "X-Forwarded-For: 192.0.2.7"))
			if !strings.HasPrefix(got, step.want) {
				return fmt.Errorf("%+v: got %s", step, got)
			}
			return nil
		})
	}
}
