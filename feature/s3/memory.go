package s3

import (
	"io"
	"net/http"

	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/proxy/upload"
)

// reserveMemory waits for the memory to store content of a length, which is negative if unknown.
// The request must be authorized. It keeps the memory until releaseMemory.
func (c *call) reserveMemory(length int64) (err error) {
	if c.o.Uploads == nil || c.share != nil {
		return nil
	}
	c.share, err = c.o.Uploads.Take(c.ctx, upload.Request{Body: io.NopCloser(c.body.from),
		Length: length, MaxCost: upload.UsualCost, Writer: c.w})
	if err != nil {
		return errSlowDown(err)
	}
	c.body.from = c.share
	return nil
}

func (c *call) releaseMemory() {
	if c.share != nil {
		c.share.Release()
	}
}

func errSlowDown(cause error) s3err.APIError {
	return refusal(http.StatusServiceUnavailable, "SlowDown", "%s", cause)
}
