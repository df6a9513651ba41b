package sites

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

func TestDefaultBuilds(t *testing.T) {
	peer := itest.Start(t, "--peers", "1").Peers[0]
	tab := browser.Open(t)
	for _, g := range generators() {
		t.Run(g.name, func(t *testing.T) {
			if g.rare && os.Getenv("UNDERLAY_ALL_SITES") == "" {
				t.Skip("make test-sites runs it")
			}
			visit(g.install(t), peer, visitor{tab.In(t)})
		})
	}
}

// visit publishes two versions of a project, and opens them as a person would.
func visit(p project, peer *itest.Peer, v visitor) {
	publish := func(flags ...string) (stdout, stderr string) {
		return p.run(itest.Underlay(p.t), append(flags, "publish", "--api", peer.REST, "--name", p.name,
			p.output)...)
	}
	p.make("one")
	address, notes := publish()
	if strings.Contains(notes, "--spa") != p.app || !p.app && strings.Contains(notes, "warning") {
		p.t.Errorf("the first publish says %q", notes)
	}
	if p.app {
		publish("--spa=true")
	}
	v.Goto(address, 1400, "light")
	v.sees("Home one")
	v.followsLink()
	v.sees("Deep one")
	v.Do(chromedp.Reload())
	v.sees("Deep one")

	v.Goto(address, 1400, "light")
	v.sees("Home one")
	p.make("two")
	text, notes := publish("--json=true")
	var n api.Name
	if err := json.Unmarshal([]byte(text), &n); err != nil || strings.Contains(notes, "warning") {
		p.t.Fatalf("the second publish says %q, %q: %v", text, notes, err)
	}
	v.followsLink() // the open tab may need files of its own version
	v.sees("Deep ")
	v.Do(chromedp.Reload())
	v.sees("Deep two")
	v.Goto(n.LocalURL, 1400, "light") // a terminal shows this address
	v.sees("Home two")
	v.ExpectOnlyHost(n.LocalURL)
}

// visitor is a person at a browser.
type visitor struct{ *browser.Tab }

// followsLink clicks on the link below the heading.
func (v visitor) followsLink() { v.Click("h1 ~ a, h1 ~ p > a") }

// sees waits for a loaded page with a green heading, and checks that nothing has failed on it.
func (v visitor) sees(heading string) {
	v.T.Helper()
	itest.Eventually(v.T, time.Minute, func() error {
		got := browser.Evaluate[string](v.Tab, `(h => document.readyState + ' ' +
			(h ? getComputedStyle(h).color + ' ' + h.textContent : location.href)
		)(document.querySelector('h1'))`)
		if !strings.HasPrefix(got, "complete rgb(0, 100, 0) "+heading) {
			return fmt.Errorf("the page is %q, want %q; failed: %q", got, heading, v.failedRequests())
		}
		return nil
	})
	if failed := v.failedRequests(); len(failed) > 0 {
		v.T.Errorf("requests of %q have failed: %q", heading, failed)
	}
	v.ExpectNoScriptErrors()
}

// failedRequests returns those of the current page. A request without a response has the status 0.
func (v visitor) failedRequests() []string {
	return browser.Evaluate[[]string](v.Tab, `performance.getEntries()
		.filter(e => e.responseStatus === 0 || e.responseStatus >= 400)
		.map(e => e.responseStatus + ' ' + e.name)`)
}
