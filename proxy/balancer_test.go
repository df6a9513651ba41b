package proxy

import (
	"net/http"
	"testing"
)

func TestThroughBalancer(t *testing.T) {
	for name, c := range map[string]struct {
		from          string
		header        http.Header
		assumed, want bool
	}{
		"direct":                {from: "10.0.0.1:1"},
		"a changed port":        {from: "10.0.0.1:1", header: http.Header{"Via": {ownVia}}},
		"Via":                   {"10.0.0.1:1", http.Header{"Via": {"1.1 lb", ownVia}}, false, true},
		"a header on loopback":  {"127.0.0.1:1", http.Header{"X-Forwarded-For": {"a"}}, false, true},
		"the setting":           {from: "10.0.0.1:1", assumed: true, want: true},
		"the setting, loopback": {from: "127.0.0.1:1", assumed: true},
		"the setting, IPv6":     {from: "[::1]:1", assumed: true},
		"the setting, internal": {assumed: true},
	} {
		r := &http.Request{RemoteAddr: c.from, Header: c.header}
		if got := ThroughBalancer(r, c.assumed); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
