package s3

import (
	"net/http"

	"github.com/versity/versitygw/s3api/utils"

	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/internal/traffic"
)

// isMetered reports whether the peer's limits on traffic apply: versitygw has allowed the request
// as an anonymous read. Signed requests are a private API, also with the signature in the URL.
func (c *call) isMetered() bool {
	return c.o.Traffic.Active() && (c.r.Method == http.MethodGet || c.r.Method == http.MethodHead) &&
		c.fast.UserValue(string(utils.ContextKeyPublicBucket)) != nil
}

// checkAllowance refuses an anonymous read if the allowance is spent. S3's own status for SlowDown
// is 503, which load balancers take for a broken peer.
func (c *call) checkAllowance() error {
	if !c.isMetered() || c.o.Traffic.Admits(traffic.WithoutKey) {
		return nil
	}
	c.o.Traffic.SetRetryHeader(c.header, traffic.WithoutKey)
	return refusal(http.StatusTooManyRequests, "SlowDown",
		"This server has spent its allowance of traffic for anonymous requests. Try again later.")
}

// meteredResponse returns the response of an anonymous read, or nil if the request has no limit.
func (c *call) meteredResponse() *traffic.Response {
	if !c.isMetered() || c.fast.Response.StatusCode() == http.StatusTooManyRequests {
		return nil
	}
	addr, _ := c.o.Proxies.current().Origin(c.r)
	to := traffic.Recipient{Client: traffic.Client{Addr: forwarded.Client{Addr: addr}.Key()}}
	if c.firstBucket != nil {
		to.Root = "s3://" + c.firstBucket.Name
	}
	return &traffic.Response{ResponseWriter: c.w, Flow: c.o.Traffic.Begin(to), Request: c.r}
}
