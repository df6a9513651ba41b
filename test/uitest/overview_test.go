package uitest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

// promptly is the time within which a page must show an outage, and a gateway a change.
func promptly() time.Duration { return itest.TimeLimit(5 * time.Second) }

// live limits all other waits for a page. It is enough for a busy machine.
const live = 30 * time.Second

// The overview and the health page show the state of the cluster, and follow its changes.
func TestOverview(t *testing.T) {
	t.Parallel()
	b := browser.Open(t)
	c := itest.Start(t)
	url := c.Peers[0].API + "/ui/"
	for i, p := range c.Peers { // values for the charts
		if _, err := p.Add(fmt.Append(nil, "figure ", i), "cid-version=1"); err != nil {
			t.Fatal(err)
		}
	}

	t.Run("weight", func(t *testing.T) { checkWeight(b.In(t), url) })
	pageCheck{"overview", url, "3 of 3 peers answer"}.check(b)
	says(b, live, "#may-lose", "losing 2 can stop writes, losing 3 can destroy content")
	t.Run("keyboard", func(t *testing.T) { skipToContent(b.In(t), url) })
	step(b, "a peer hangs", c, seesHang)
	step(b, "health", c, seesHealth) // by now the peers have samples
	step(b, "missing links", c, seesMissingLinks)
	step(b, "a peer is killed", c, seesKill)
}

// checkWeight measures the first page with an empty cache.
func checkWeight(b *browser.Tab, url string) {
	b.Goto(url, wide, "light")
	weight := b.BytesLoaded()
	b.T.Logf("the first page is %d bytes", weight)
	if weight < 10_000 || weight > maxWeight {
		b.T.Errorf("the first page is %d bytes, want at most %d", weight, maxWeight)
	}
}

// skipToContent uses the first link of the page by keyboard.
func skipToContent(b *browser.Tab, url string) {
	b.Goto(url, wide, "light")
	b.Key("\t")
	if text := browser.Evaluate[string](b,
		"document.activeElement.textContent"); text != "Skip to the content" {
		b.T.Errorf("the first link is %q", text)
	}
	b.Key("\r")
	if id := browser.Evaluate[string](b, "document.activeElement.id"); id != "content" {
		b.T.Errorf("the link leads to %q", id)
	}
}

// says waits until an element contains a text, and the rest of its page has arrived too.
func says(b *browser.Tab, within time.Duration, selector, want string) {
	b.T.Helper()
	itest.Eventually(b.T, within, func() error {
		text := browser.Evaluate[string](b, fmt.Sprintf(
			"document.readyState === 'loading' ? '' : document.querySelector(%q)?.innerText ?? ''",
			selector))
		if !strings.Contains(text, want) {
			return fmt.Errorf("%s says %q, want %q", selector, text, want)
		}
		return nil
	})
}

// seesHang pauses the leader. The page shows within 5 s that it does not answer. The new leader
// appears later, because the election begins after a timeout, and each overview waits for the
// paused peer.
func seesHang(b *browser.Tab, c *itest.Cluster) {
	leader := c.Leader()
	others := c.Others(leader)
	url := others[0].API + "/ui/"
	b.Goto(url, wide, "light")
	says(b, live, "#summary", "3 of 3 peers answer. "+leader.Name+" is the leader.")
	c.Pause(leader)
	hung := time.Now()
	says(b, promptly(), "#peer-"+leader.ID, "does not answer")
	b.T.Logf("shown after %s", time.Since(hung).Round(time.Millisecond))
	seesLeader(b, hung, 2*promptly(), others)
	shoot(b, "console-hung")
	c.Resume(leader)
	says(b, time.Minute, "#summary", "3 of 3 peers answer")
	c.AwaitReady(c.Peers...)
}

// seesLeader waits until the page shows one of the peers as the leader. The limit counts from
// since.
func seesLeader(b *browser.Tab, since time.Time, within time.Duration, peers []*itest.Peer) {
	b.T.Helper()
	itest.Eventually(b.T, within-time.Since(since), func() error {
		leader := browser.Evaluate[string](b, "document.querySelector('#summary').innerText")
		for _, p := range peers {
			if strings.Contains(leader, p.Name+" is the leader.") {
				return nil
			}
		}
		return fmt.Errorf("the leader is %q", leader)
	})
	b.T.Logf("new leader shown after %s", time.Since(since).Round(time.Millisecond))
}

// seesKill kills the leader, then a second peer, and finally the peer that serves the page.
func seesKill(b *browser.Tab, c *itest.Cluster) {
	leader := c.Leader()
	others := c.Others(leader)
	url := others[0].API + "/ui/"
	b.Goto(url, wide, "light")
	says(b, live, "#summary", "3 of 3 peers answer. "+leader.Name+" is the leader.")
	killed := time.Now()
	c.Kill(leader)
	says(b, promptly(), "#peer-"+leader.ID, "does not answer")
	says(b, live, "#alerts", leader.Name+" does not answer")
	says(b, live, "#verdict", leader.Name+" is down. ")
	says(b, live, "#next", "If one more peer fails, nothing can be changed.")
	says(b, live, "#summary", "2 of 3 peers answer. ")
	seesLeader(b, killed, promptly(), others)
	pageCheck{"killed", url, "does not answer"}.check(b)
	c.Kill(others[1])
	says(b, 3*promptly(), "#summary", "1 of 3 peers answer. There is no leader.")
	says(b, live, "#alerts", "The cluster has no leader")
	says(b, live, "#next", "Nothing can be changed until 2 of 3 peers answer (now: 1).")
	answersAtOnce(b, others[0])
	addsWithoutLeader(b, others[0])
	pageCheck{"no-leader", url, "no leader"}.check(b)
	c.Restart(leader)
	c.Restart(others[1])
	says(b, time.Minute, "#summary", "3 of 3 peers answer")
	c.Kill(others[0])
	says(b, live, "#stale", "This peer does not answer.")
	shoot(b, "console-stale")
	c.Restart(others[0])
	itest.Eventually(b.T, time.Minute, func() error {
		if text := browser.Evaluate[string](b, "document.querySelector('#stale').innerText"); text != "" {
			return fmt.Errorf("the peer is back, but the page still says %q", text)
		}
		return nil
	})
	says(b, time.Minute, "#summary", "3 of 3 peers answer")
	c.AwaitReady(c.Peers...)
}

// answersAtOnce checks that no page waits for a leader.
func answersAtOnce(b *browser.Tab, p *itest.Peer) {
	for path, want := range map[string]string{
		"/ui/": "Nothing can be changed", "/ui/pins": "There is no leader",
		"/ui/files": "The cluster has no leader", "/ui/admin": "The cluster has no leader",
		"/ui/history": "Today", "/ui/events": "Live events", "/ui/health": "The last hour",
	} {
		begin := time.Now()
		b.Goto(p.API+path, wide, "light")
		took := time.Since(begin)
		if text := browser.Evaluate[string](b, "document.body.innerText"); took > promptly() ||
			!strings.Contains(text, want) {
			b.T.Errorf("%s took %s, and says %q, want %q", path, took, text, want)
		}
	}
}
