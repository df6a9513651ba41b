package main

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

func TestSourcesOfPlainHTTP(t *testing.T) {
	const proxy, publicProxy, public, own = "10.0.0.9", "198.51.100.9", "203.0.113.7", "192.0.2.1"
	trust := gateway.Trust{Proxies: config.Prefixes([]string{proxy, publicProxy}),
		Headers: config.Default(nil).Gateway.TrustedHeaders}
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(own)})
	for _, c := range []struct {
		sender, client, proto string
		tls, refused          bool
	}{
		{sender: "127.0.0.1"}, {sender: "::1"}, {sender: "172.31.0.1"}, {sender: "192.168.0.1"},
		{sender: "100.64.0.0"}, {sender: "100.127.255.255"}, {sender: "::ffff:100.64.0.1"},
		{sender: "fd00::1"}, {sender: "fe80::1%eth0"}, {sender: own}, {sender: public, tls: true},
		{sender: public, refused: true}, {sender: "::ffff:" + public, refused: true},
		{sender: "100.63.255.255", refused: true}, {sender: "100.128.0.0", refused: true},
		{sender: "2001:db8::1", refused: true},
		{sender: public, client: "10.0.0.1", proto: "https", refused: true},
		{sender: "10.0.0.1", client: public}, // nothing is known about this sender's headers
		{sender: proxy}, {sender: proxy, client: "10.0.0.1", proto: "http"},
		{sender: proxy, client: public, proto: "https"},
		{sender: proxy, client: public, refused: true},
		{sender: proxy, client: "10.0.0.1, " + public, proto: "http", refused: true},
		{sender: proxy, client: public, proto: "http", tls: true, refused: true},
		{sender: publicProxy, client: public, proto: "https", refused: true},
		{sender: publicProxy, client: public, proto: "https", tls: true},
	} {
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/id", nil)
		r.RemoteAddr = net.JoinHostPort(c.sender, "1")
		for name, value := range map[string]string{"For": c.client, "Proto": c.proto} {
			if value != "" {
				r.Header.Set("X-Forwarded-"+name, value)
			}
		}
		if c.tls {
			r.TLS = new(tls.ConnectionState)
		}
		if err := checkPlainHTTP(r, trust); (err != nil) != c.refused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// The test is a trusted proxy, and names a public client.
func TestListenersRefusePublicHTTP(t *testing.T) {
	d := openDaemon(t, func(c *config.Config) {
		c.API.PublicHTTP, c.S3.Listen = false, testkit.FreeAddr(t)
		c.Gateway.TrustedProxies = []string{"127.0.0.0/8"}
	})
	c := d.conf
	itest.Eventually(t, time.Minute, func() error {
		return checkHealth(t.Context(), http.DefaultClient, "http://"+c.API.Listen)
	})
	refuses := func(url, client string) bool {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+url, nil)
		testkit.Must(t, err)
		r.Header.Set("X-Forwarded-For", client)
		resp, err := http.DefaultClient.Do(r)
		testkit.Must(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		testkit.Must(t, err)
		return resp.StatusCode == http.StatusForbidden &&
			strings.Contains(string(body), "api.public_http")
	}
	urls := map[string]bool{
		c.API.Listen + "/api/v0/id": true, c.API.Listen + "/id": true, c.API.Listen + "/ui/": true,
		c.API.Listen + "/metrics": true, c.API.Listen + "/psa/pins": true, c.API.RESTListen + "/id": true,
		c.PSA.Listen + "/pins": true, c.S3.Listen + "/": true, c.S3.Listen + "/health": true,
		c.API.Listen + "/health": false, c.API.RESTListen + "/readyz": false,
		c.PSA.Listen + "/healthz": false, c.S3.Listen + "/readyz": false, c.Gateway.Listen + "/": false,
	}
	for url, want := range urls {
		if refuses(url, "203.0.113.7") != want || refuses(url, "100.64.0.7") {
			t.Errorf("%s: want a private client served, and a public one refused: %t", url, want)
		}
	}
	c.API.PublicHTTP = true
	d.settings.store(c, c)
	for url := range urls {
		if refuses(url, "203.0.113.7") {
			t.Errorf("%s: refused, although the setting allows it", url)
		}
	}
}
