package itest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
)

// The status tells pins that were never found from lost ones, with the default copies and with two,
// and says "may" about a peer that is down.
func TestStatusOfPinsWithoutACopy(t *testing.T) {
	t.Parallel()
	c := Start(t)
	first, second, third := c.Peers[0], c.Peers[1], c.Peers[2]
	kept := c.add(first, []byte("kept"), "")
	Eventually(t, time.Minute, func() error { return first.PinnedOn(kept, 3) })
	onTwo := "?replication=2&user-allocations=" + first.ID + "," + third.ID
	for n, query := range []string{"", onTwo} {
		c.must(first.Do(http.MethodPost, "/pins/"+missingCIDOf(fmt.Sprint(n))+query))
	}
	c.awaitUnheld("never found", unheld{incomplete: 2, margin: 2})
	Eventually(t, time.Minute, func() error { // a search begins after the members were asked
		wants, err := first.RPC("bitswap/wantlist")
		return errors.Join(err, contains(string(wants), missingCIDOf("0")),
			contains(string(wants), missingCIDOf("1")))
	})

	c.Kill(third)
	c.awaitUnheld("never found, with a peer down", unheld{away: 2, unproven: 2, margin: 1})
	const doubt = "The content of 2 pins may never have arrived, or may be on an absent peer."
	c.awaitStatus(doubt, "losing 1 can stop writes, losing 2 can destroy content")
	page, err := first.Do(http.MethodGet, first.API+"/ui/")
	c.must(nil, errors.Join(err, contains(string(page), doubt)))
	page, err = first.Do(http.MethodGet, first.API+"/ui/pins/"+missingCIDOf("0"))
	c.must(nil, errors.Join(err, contains(string(page), "It may never have arrived, or may be on"),
		contains(string(page), "but is not in the public IPFS network")))
	c.awaitCaution("do not replace another disk yet: peer3 may have the only copy of 2 pins")

	everywhere := first.mustAdd(t, []byte("lost with the default copies"), "")
	twice := first.mustAdd(t, []byte("lost with two copies"), "pin=false")
	c.must(first.Do(http.MethodPost, "/pins/"+twice+"?replication=2"))
	Eventually(t, time.Minute, func() error { return first.PinnedOn(twice, 2) })
	c.KillAll(first, second)
	for _, p := range []*Peer{first, second} {
		c.must(nil, os.RemoveAll(filepath.Join(p.dir, "data", "ipfs")))
	}
	c.RestartReady(first, second)
	// After their restart, the peers no longer know that the third one has lacked two of the pins.
	c.awaitUnheld("whole on a peer that is down", unheld{away: 4, incomplete: 1})
	c.awaitStatus("peer3 is down. 4 pins cannot be read; it may have the only copies.")

	c.RestartReady(third)
	Eventually(t, time.Minute, func() error { return first.PinnedOn(kept, 3) })
	c.must(first.Do(http.MethodDelete, "/pins/"+twice))
	c.awaitUnheld("lost with the default copies", unheld{incomplete: 3})
	c.must(first.Do(http.MethodPost, "/pins/"+everywhere+"?replication=2"))
	c.awaitUnheld("lost with two copies", unheld{incomplete: 3})
	c.must(first.Do(http.MethodDelete, "/pins/"+everywhere))
	c.awaitUnheld("the lost pins are removed", unheld{incomplete: 2, margin: 2})
}

// unheld has the overview's figures about the pins without a reachable copy.
type unheld struct{ away, unproven, incomplete, margin int }

// awaitUnheld waits until all running peers have finished their scans, and report the figures.
func (c *Cluster) awaitUnheld(stage string, want unheld) {
	c.t.Helper()
	for _, p := range c.running() {
		Eventually(c.t, time.Minute, func() error {
			var o api.Overview
			if err := p.get("/overview", &o); err != nil || o.MayLose == nil {
				return fmt.Errorf("%s: %s has no counts: %v", stage, p.Name, err)
			}
			scans := func(p api.PeerOverview) bool { return p.Answers() && p.Pins.Scanning }
			got := unheld{o.Copies.Away, o.Copies.Unproven, o.Copies.Incomplete, o.MayLose.Content}
			if got != want || slices.ContainsFunc(o.Peers, scans) {
				return fmt.Errorf("%s: %s has %+v, want %+v without a scan", stage, p.Name, got, want)
			}
			return nil
		})
	}
}
