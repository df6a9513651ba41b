package folder

import (
	"net/http"
	"testing"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func TestBucketInHost(t *testing.T) {
	for _, c := range []struct {
		endpoint string
		inHost   bool
		want     string
	}{
		{"http://store.invalid", false, "store.invalid/bucket/p/file"},
		{"http://store.invalid", true, "bucket.store.invalid/p/file"},
		{"https://store.invalid:9000/", true, "bucket.store.invalid:9000/p/file"},
		{"https://s3.amazonaws.com", false, "s3.amazonaws.com/bucket/p/file"},
	} {
		s, got := storetest.New(storetest.AWS()), ""
		s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			got = r.Host + r.URL.Path
			return false
		})
		o := Options{S3: accessTo(s), Client: s.Client()}
		o.S3.Endpoint, o.S3.BucketInHost = c.endpoint, c.inHost
		testkit.Must(t, open(t, "s3://bucket/p", o).Put(t.Context(), "file", []byte(text)))
		if _, found := s.Get("p/file"); !found || got != c.want {
			t.Errorf("%+v: the request went to %s", c, got)
		}
	}
	o := Options{S3: accessTo(storetest.New(storetest.AWS()))}
	o.S3.BucketInHost = true
	_, err := Open(t.Context(), "s3://dotted.bucket", o)
	wantError(t, err, nil, "bucket_in_host")
}
