package s3

import (
	"net/http"

	"github.com/versity/versitygw/s3api/utils"

	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/proxy/fault"
)

// maxMeteredReads bounds the running anonymous reads under a limit on traffic. Each holds about
// 0.6 MB for as long as the rate delays it.
const maxMeteredReads = 512

// isMetered reports whether the peer's limits on traffic apply: versitygw has allowed the request
// as an anonymous read. Signed requests are a private API, also with the signature in the URL.
func (c *call) isMetered() bool {
	return c.o.Traffic.Active() && c.isAnonymousRead()
}

func (c *call) isAnonymousRead() bool {
	return (c.r.Method == http.MethodGet || c.r.Method == http.MethodHead) &&
		c.fast.UserValue(string(utils.ContextKeyPublicBucket)) != nil &&
		c.account().Access == "" // serveAttributes marks a signed request as public
}

// admitMetered refuses an anonymous read if the allowance is spent, or if too many are running.
// S3's own status for SlowDown is 503, which load balancers take for a broken peer.
func (c *call) admitMetered() error {
	if !c.isMetered() {
		return nil
	}
	if !c.o.Traffic.Admits(traffic.WithoutKey) {
		c.o.Traffic.SetRetryHeader(c.header, traffic.WithoutKey)
		return refusal(http.StatusTooManyRequests, "SlowDown",
			"This server has spent its allowance of traffic for anonymous requests. Try again later.")
	}
	if c.hasMeteredPlace = c.hasMeteredPlace || c.meteredReads.TryAcquire(1); !c.hasMeteredPlace {
		c.header.Set("Retry-After", fault.RetryAfter)
		c.header.Set("Cache-Control", "no-store")
		return refusal(http.StatusTooManyRequests, "SlowDown",
			"This server is sending too many objects to anonymous clients. Try again later.")
	}
	return nil
}

// admitDownload refuses an anonymous read of an object that the allowance would cut off.
func (c *call) admitDownload(size int64) error {
	if !c.isMetered() {
		return nil
	}
	if err := c.o.Traffic.CheckDownload(c.header, c.r, traffic.WithoutKey, size); err != nil {
		return refusal(http.StatusTooManyRequests, "SlowDown", "The read was refused: %s.", err)
	}
	return nil
}

func (c *call) releaseMeteredPlace() {
	if c.hasMeteredPlace {
		c.meteredReads.Release(1)
	}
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
