package cli

import (
	"os"
	"testing"
)

func TestEndpointForBuckets(t *testing.T) {
	const own, all = "https://s3.example", "https://all.example"
	s := &session{Environment: Environment{Lookup: os.LookupEnv}}
	for _, c := range []struct {
		own, all, ignore, want string
		refused                bool
	}{
		{},
		{all: all, want: all},
		{own: own, all: all, want: own},
		{own: own, all: all, ignore: "false", want: own},
		{own: own, all: all, ignore: "true"},
		{own: "s3.example", refused: true},
	} {
		t.Setenv("AWS_ENDPOINT_URL_S3", c.own)
		t.Setenv("AWS_ENDPOINT_URL", c.all)
		t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", c.ignore)
		if got, err := s.s3Access(t.Context()); got.Endpoint != c.want || (err != nil) != c.refused {
			t.Errorf("%+v: got %q, %v", c, got.Endpoint, err)
		}
	}
}
