package s3

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/proxy/fault"
)

func TestErrorsByStatus(t *testing.T) {
	for cause, want := range map[error]string{
		fault.With(507, consensus.ErrOverBytes): "507 QuotaExceeded",
		fault.With(507, consensus.ErrOverPins):  "507 QuotaExceeded",
		consensus.ErrDiskFull:                   "507 InsufficientStorage",
		consensus.ErrUnknownOutcome:             "504 ServiceUnavailable",
		holdings.ErrTooFewHolders:               "504 ServiceUnavailable",
		fault.Errorf(403, "refused"):            "403 AccessDenied",
		fault.Errorf(409, "in use"):             "409 InvalidRequest",
		fault.Errorf(404, "no block"):           "500 InternalError",
		errors.New("unexpected"):                "500 InternalError",
	} {
		failure := byStatus(fmt.Errorf("store: %w", cause))
		if got := fmt.Sprint(failure.HTTPStatusCode, " ", failure.Code); got != want {
			t.Errorf("%v: got %s, want %s", cause, got, want)
		}
	}
}

func TestHealthCheck(t *testing.T) {
	for _, c := range []struct{ method, url, want string }{
		{"GET", "http://s3.test/healthz", "/healthz"},
		{"HEAD", "http://127.0.0.1/readyz", "/readyz"},
		{"PUT", "http://s3.test/healthz", ""},
		{"GET", "http://photos.s3.test/healthz", ""},
		{"GET", "http://s3.test/photos/healthz", ""},
		{"GET", "http://s3.test/minio/health/live", "/healthz"},
		{"HEAD", "http://s3.test/minio/health/ready", "/readyz"},
		{"GET", "http://s3.test/minio/health/cluster", "/readyz"},
		{"GET", "http://s3.test/minio/health/cluster/read", "/readyz"},
		{"GET", "http://s3.test/minio/health/cluster?maintenance=true", ""},
		{"GET", "http://s3.test/minio/health/live?X-Amz-Signature=0", ""},
		{"DELETE", "http://s3.test/minio/health/live", ""},
		{"GET", "http://s3.test/minio/health/other", ""},
		{"GET", "http://photos.s3.test/minio/health/live", ""},
	} {
		if got := HealthCheck(httptest.NewRequest(c.method, c.url, nil), testDomain); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.method, c.url, got, c.want)
		}
	}
}
