package uitest

import (
	"fmt"
	"strings"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

// seesHealth checks the connections and charts of a healthy cluster.
func seesHealth(b *browser.Tab, c *itest.Cluster) {
	url := c.Peers[0].API + "/ui/health"
	b.Goto(url, wide, "light")
	says(b, time.Minute, "#connected", "All 3 peers and their IPFS nodes are connected.")
	counts(b, live, 3, ".graph .vertex.peer.good")
	counts(b, live, 3, ".graph .vertex.node.good")
	counts(b, live, 9, ".graph .link.good")
	// An average needs two samples, ten seconds apart.
	says(b, time.Minute, "#figure-memory figcaption", "MiB")
	says(b, time.Minute, "#figure-cpu .values", "0.")
	for _, figure := range []string{"commit", "operations", "unsettled", "rpc", "gateway",
		"gateway_errors", "disk_free", "memory", "cpu"} {
		isDrawn(b, figure)
	}
	for _, p := range c.Peers {
		says(b, live, "#figure-memory .values", p.Name)
	}
	pageCheck{"health", url, "are connected"}.check(b)
}

// seesMissingLinks kills a peer while the health page is open.
func seesMissingLinks(b *browser.Tab, c *itest.Cluster) {
	url := c.Peers[0].API + "/ui/health"
	b.Goto(url, wide, "light")
	isDrawn(b, "memory")
	browser.Evaluate[bool](b, "document.querySelector('#figure-memory canvas').kept = true")
	c.Kill(c.Peers[2])
	says(b, live, "#links-"+c.Peers[2].ID, "does not answer")
	counts(b, live, 4, ".graph .link.good") // between two peers, their nodes, and each with its node
	counts(b, live, 5, ".graph .link.bad")
	says(b, 4*live, "#live", "No data from "+c.Peers[2].Name)
	isDrawn(b, "memory")
	if !browser.Evaluate[bool](b, "document.querySelector('#figure-memory canvas').kept === true") {
		b.T.Error("a live update has replaced the charts")
	}
	pageCheck{"health-killed", url, "does not answer"}.check(b)
	c.Restart(c.Peers[2])
	counts(b, time.Minute, 9, ".graph .link.good")
	c.AwaitReady(c.Peers...)
}

// counts waits until a selector finds this number of elements.
func counts(b *browser.Tab, within time.Duration, want int64, selector string) {
	b.T.Helper()
	itest.Eventually(b.T, within, func() error {
		if n := browser.Evaluate[int64](b, fmt.Sprintf("document.querySelectorAll(%q).length",
			selector)); n != want {
			return fmt.Errorf("there are %d of %s, want %d", n, selector, want)
		}
		return nil
	})
}

// isDrawn waits until a chart has lines or dots in the colours of its legend.
func isDrawn(b *browser.Tab, figure string) {
	b.T.Helper()
	const pixels = `(() => {
		const place = document.querySelector('#figure-%s')
		const canvas = place.querySelector('canvas')
		if (!canvas) return -1
		const colours = [...place.querySelectorAll('.swatch line')]
			.map(l => getComputedStyle(l).stroke.match(/\d+/g).map(Number))
		const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height)
		let found = 0
		for (let i = 0; i < data.length; i += 4) {
			const distance = c => c.reduce((sum, v, k) => sum + Math.abs(data[i + k] - v), 0)
			if (data[i + 3] > 200 && colours.some(c => distance(c.slice(0, 3)) < 30)) found++
		}
		return found
	})()`
	expression := strings.Replace(pixels, "%s", figure, 1)
	itest.Eventually(b.T, time.Minute, func() error {
		if n := browser.Evaluate[int64](b, expression); n < 3 {
			return fmt.Errorf("the chart of %s has %d pixels in the colours of its lines", figure, n)
		}
		return nil
	})
}
