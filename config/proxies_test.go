package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestProxiesOfS3(t *testing.T) {
	for list, want := range map[string]string{
		"":               "[10.0.0.0/8]",
		"none":           "[]",
		"192.0.2.1":      "[192.0.2.1/32]",
		"cloudflare":     "[103.21.244.0/22 ",
		"none 192.0.2.1": "either proxies or the word none",
		"nobody":         "s3.trusted_proxies[0]",
	} {
		c := Default(nil)
		c.DataDir = t.TempDir()
		c.Gateway.TrustedProxies, c.S3.TrustedProxies = []string{"10.0.0.0/8"}, strings.Fields(list)
		got := fmt.Sprint(c.S3Proxies())
		if err := c.Validate(); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", list, got, want)
		}
	}
}
