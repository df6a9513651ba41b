package uitest

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

// refusesReboundPages checks DNS rebinding: the owner of a host name can load a page and then point
// the name to this machine. Such a page cannot use the private APIs, whatever headers it sets.
// Names in api.hosts can.
func refusesReboundPages(b *browser.Tab, c *itest.Cluster) {
	t, p := b.T, c.Peers[0]
	for host, allowed := range map[string]bool{"evil.example": false, "cluster.example": true} {
		for _, request := range []string{
			"GET API /id", "GET API /allocations", "GET API /backup", "GET API /ui/", "GET API /metrics",
			"GET API /debug/pprof/", "GET API /access/tokens",
			"GET API /psa/pins", "GET REST /backup", "GET PSA /pins", "POST REST /pins/recover",
			"POST API /api/v0/id",
			"POST API /api/v0/pin/ls",
		} {
			method, rest, _ := strings.Cut(request, " ")
			listener, path, _ := strings.Cut(rest, " ")
			at := strings.Replace(map[string]string{"API": p.API, "REST": p.REST, "PSA": p.PSA}[listener],
				"127.0.0.1", host, 1)
			b.Goto(at+"/healthz", narrow, "light")
			got := browser.Evaluate[int64](b,
				fmt.Sprintf(`fetch(%q, {method: %q, referrerPolicy: "no-referrer", headers: {
				"X-Forwarded-For": "192.0.2.1", "Forwarded": "for=192.0.2.1", "X-Real-IP": "192.0.2.1", "User-Agent": "curl/8"}}).then(r => r.status)`, path, method))
			// Kubo admits pages by API.HTTPHeaders alone.
			want := allowed && !strings.HasPrefix(path, "/api/v0/")
			if (got != http.StatusForbidden) != want || got >= 500 {
				t.Errorf("%s from a page of %s: status %d, allowed: %t", request, host, got, want)
			}
		}
	}
}
