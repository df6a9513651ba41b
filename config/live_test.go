package config

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/weburl"
)

func TestReload(t *testing.T) {
	running := Default(nil)
	running.API.TLSCert, running.API.TLSKey = "cert", "key"
	for name, c := range map[string]struct {
		change           func(*Config)
		changed, waiting []string
	}{
		"nothing":       {func(*Config) {}, nil, nil},
		"an empty list": {func(c *Config) { c.Gateway.Denylists = []weburl.URL{} }, nil, nil},
		"live": {func(c *Config) {
			c.DrainDelay, c.Log.Level = time.Second, "warn"
		}, []string{"drain_delay", "log.level"}, nil},
		"a map": {func(c *Config) {
			c.Gateway.Hosts = map[string]Host{"a.test": {Kind: "website"}}
		}, []string{"gateway.hosts"}, nil},
		"not live": {func(c *Config) {
			c.Name, c.Gateway.Listen = "other", ":1"
		}, nil, []string{"name", "gateway.listen"}},
		"both": {func(c *Config) {
			c.DataDir, c.API.TLSCert = "/other", "cert2"
		}, []string{"api.tls_cert"}, []string{"data_dir"}},
		"kubo's": {func(c *Config) {
			c.IPFS = KuboSettings{"Pubsub": map[string]any{"Enabled": true}}
		}, nil, []string{"ipfs"}},
		"no TLS no more": {func(c *Config) {
			c.API.TLSCert, c.API.TLSKey = "", ""
		}, nil, []string{"api.tls_cert", "api.tls_key"}},
		"automatic TLS instead": {func(c *Config) {
			c.API.TLSAutomatic, c.API.TLSCert, c.API.TLSKey, c.API.TLSClientCA = true, "", "", "ca"
		}, nil, []string{"api.tls_automatic", "api.tls_cert", "api.tls_key", "api.tls_client_ca"}},
	} {
		t.Run(name, func(t *testing.T) {
			next := running
			c.change(&next)
			now, changed, waiting := running.Reload(next)
			if got := changed; !slices.Equal(got, c.changed) {
				t.Errorf("changed are %v, want %v", got, c.changed)
			}
			if got := waiting; !slices.Equal(got, c.waiting) {
				t.Errorf("waiting are %v, want %v", got, c.waiting)
			}
			if _, again, still := now.Reload(next); len(again) > 0 ||
				!slices.Equal(still, c.waiting) {
				t.Errorf("the second time: %v, %v", again, still)
			}
			if len(c.waiting) == 0 && len(c.changed) > 0 && !reflect.DeepEqual(now, next) {
				t.Errorf("what holds now is %+v", now)
			}
		})
	}
}
