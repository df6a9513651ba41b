package boottest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// TestGrowAndShrink takes a cluster with two copies from three slots to five and back, as the page
// "On AWS" does, while clients read and write. No request may fail, and each pin must stay in two
// zones.
func TestGrowAndShrink(t *testing.T) {
	c := newCluster(t)
	c.copies = "2"
	c.release(os.Getenv(packageVar))
	c.form()
	c.fill(30, 64<<10)
	reads, writes := c.reads(), c.writes()
	c.grow("d", "e")
	c.awaitSignal("SlotD", c.replace("d"))
	c.awaitBalanced("d")
	c.fill(90, 32<<10)
	writes.end()
	if held := c.awaitSpread(); held["d"] == 0 || held["e"] == 0 {
		t.Fatalf("got these numbers of pins by slot: %v; want some in the added slots", held)
	}

	writes = c.writes()
	e, d := c.remove("e"), c.remove("d")
	c.terminate(d)
	c.staysOut(e)
	reads.end()
	writes.end()
	c.awaitSpread()
	for cid, content := range c.acknowledged() {
		got, err := c.get(gatewayURL + "/ipfs/" + cid)
		if err != nil || !bytes.Equal(got, content) {
			t.Errorf("read %s: got %d bytes, want %d: %v", cid, len(got), len(content), err)
		}
	}
}

// remove drains and removes the member of a slot. It returns its machine, which still runs.
func (c *cluster) remove(slot string) *instance {
	c.t.Helper()
	leaving, other, name := c.has[slot], c.has["a"], clusterName+"-"+slot
	_, err := other.run("underlay", "peers", "rm", name)
	other.check(err)
	delete(c.has, slot)
	return leaving
}

// staysOut replaces the machine of a removed member. Its peer must wait, and say why.
func (c *cluster) staysOut(removed *instance) {
	c.t.Helper()
	c.terminate(removed)
	next := c.prepareAside(removed.slot, removed.volume)
	next.boot()
	itest.Eventually(c.t, waitTimeout, func() error {
		return next.says("underlay", "this peer was removed from its cluster")
	})
	if _, err := c.signalOf("Slot"+strings.ToUpper(next.slot), next); err == nil {
		c.t.Errorf("slot %s has signalled the stack, although its member was removed", next.slot)
	}
	c.terminate(next)
}

// awaitSpread waits until the current slots are the members, and two of them in different zones
// hold each acknowledged pin. It returns the number of pins by slot.
func (c *cluster) awaitSpread() (held map[string]int) {
	c.t.Helper()
	itest.Eventually(c.t, waitTimeout, func() error {
		members, err := c.members(c.has["a"])
		if err != nil {
			return err
		}
		if len(members) != len(c.has) {
			return fmt.Errorf("got the members %v, want %d", members, len(c.has))
		}
		holders, err := c.holders()
		if err != nil {
			return err
		}
		held = make(map[string]int)
		for cid := range c.acknowledged() {
			in := holders[cid]
			if len(in) != 2 || zoneOf(in[0]) == zoneOf(in[1]) {
				return fmt.Errorf("got %s in the slots %v, want two of different zones", cid, in)
			}
			held[in[0]]++
			held[in[1]]++
		}
		return nil
	})
	c.figure("pins by slot: %v", held)
	return held
}

// holders returns the slots that have pinned each CID.
func (c *cluster) holders() (map[string][]string, error) {
	raw, err := c.get(c.has["a"].api("/pins"))
	if err != nil {
		return nil, err
	}
	found := make(map[string][]string)
	for dec := json.NewDecoder(bytes.NewReader(raw)); dec.More(); {
		var pin struct {
			Cid     string                                       `json:"cid"`
			PeerMap map[string]struct{ Peername, Status string } `json:"peer_map"`
		}
		if err := dec.Decode(&pin); err != nil {
			return nil, fmt.Errorf("read the pins: %w", err)
		}
		for _, at := range pin.PeerMap {
			if at.Status == "pinned" {
				found[pin.Cid] = append(found[pin.Cid], strings.TrimPrefix(at.Peername, clusterName+"-"))
			}
		}
	}
	return found, nil
}
