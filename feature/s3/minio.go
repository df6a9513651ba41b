package s3

import (
	"net/http"
	"slices"
	"strings"

	"github.com/versity/versitygw/s3err"
)

// MinIO serves its own APIs below /minio/. Here that is also the path of a bucket, so only requests
// that are surely for those APIs are taken from it.

// probeOfMinIO returns the health check that a request asks for, such as "live", or "".
func (h *Handler) probeOfMinIO(r *http.Request) string {
	probe, ok := strings.CutPrefix(r.URL.Path, "/minio/health/")
	if !ok || !slices.Contains([]string{"live", "ready", "cluster", "cluster/read"}, probe) {
		return ""
	}
	_, hosted := h.hostBucket(r)
	signed := r.Header.Get("Authorization") != "" || strings.Contains(r.URL.RawQuery, "Signature=")
	if hosted || signed || r.Method != http.MethodGet && r.Method != http.MethodHead {
		return ""
	}
	return probe
}

// extensionOfMinIO refuses the operations that MinIO has added to S3.
func (c *call) extensionOfMinIO() s3err.S3Error {
	instead := func(what, remedy string) s3err.S3Error {
		refused := errUnsupported(what)
		refused.Description += " " + remedy
		return refused
	}
	switch {
	case strings.HasPrefix(c.r.URL.Path, "/minio/") && strings.Contains(c.r.UserAgent(), "madmin-go/"):
		return instead("MinIO's admin API", "Use the command underlay.")
	case c.probeOfMinIO(c.r) != "": // the listener serves the other health checks
		return instead("The check for maintenance", "Use underlay status.")
	case c.fast.QueryArgs().Has("events"):
		return instead("Watching for events", "List the bucket instead.")
	case c.r.Header.Get("X-Minio-Force-Delete") == "true" && c.Target(c.r) == "object":
		return instead("Purging an object", "Delete its versions instead.")
	}
	for _, name := range []string{"lambdaArn", "replication-check", "replication-metrics",
		"replication-reset", "replication-reset-status"} {
		if c.fast.QueryArgs().Has(name) {
			return errUnsupported("The parameter " + name)
		}
	}
	return nil
}
