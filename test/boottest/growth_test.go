package boottest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// TestGrowToFiveSlots adds a fourth and a fifth slot while clients read and write. Then two
// machines crash at once, and the cluster must still accept writes.
func TestGrowToFiveSlots(t *testing.T) {
	c := formCluster(t)
	c.fill(50, 64<<10)
	reads, writes := c.reads(), c.writes()
	c.grow("d", "e")
	reads.end()
	writes.end()
	c.isOneCluster()
	for _, i := range c.has {
		itest.Eventually(t, waitTimeout, func() error { return c.votes(i) })
	}

	for _, slot := range []string{"a", "b"} {
		i := c.has[slot]
		c.setState(i, shuttingDown)
		i.crash()
		c.setState(i, terminated)
	}
	itest.Eventually(t, waitTimeout, func() error {
		_, err := c.add(c.has["e"].api(""), []byte("three of five"))
		return err
	})
}

// grow adds slots with new volumes, one after the other, as an update of the stack does.
func (c *cluster) grow(added ...string) {
	c.t.Helper()
	for _, slot := range added {
		c.volumeOf[slot] = c.volume(slot, nil)
		i := c.launch(slot)
		ready := c.awaitSignal("Slot"+strings.ToUpper(slot), i)
		c.awaitBalanced(slot)
		c.figure("new slot %s: %s from launch to ready", slot, seconds(ready.Sub(i.booted)))
	}
}

// TestSixSlotsFormOneCluster boots the added slots before the first three. They must not form a
// cluster, although they are enough and no first members are recorded. Then all six must form one.
func TestSixSlotsFormOneCluster(t *testing.T) {
	c := newCluster(t)
	for _, slot := range addedSlots() {
		c.volumeOf[slot] = c.volume(slot, nil)
		c.launch(slot)
	}
	for _, i := range c.has {
		itest.Eventually(t, waitTimeout, func() error {
			// The reason ends here once all peers have answered.
			const want = `waiting for a cluster to join, because cluster.bootstrap_expect is -1"`
			_, err := c.get(i.api("/health"))
			if err == nil || !strings.Contains(err.Error(), want) {
				return fmt.Errorf("health of slot %s: got %v, want %s", i.slot, err, want)
			}
			return nil
		})
	}
	c.formed(c.launch("a"), c.launch("b"), c.launch("c"))
	for slot, i := range c.has { // the sixth member has no vote
		c.awaitSignal("Slot"+strings.ToUpper(slot), i)
	}
	c.awaitSignal("SlotA", c.replace("a"))
}

// votes returns nil if an instance is a voter.
func (c *cluster) votes(i *instance) error {
	raw, err := c.get(i.api("/health/consensus"))
	if err != nil {
		return err
	}
	var seen struct {
		Voter bool `json:"voter"`
	}
	if err := json.Unmarshal(raw, &seen); err != nil || !seen.Voter {
		return fmt.Errorf("slot %s is not a voter: %s, %w", i.slot, strings.TrimSpace(string(raw)), err)
	}
	return nil
}
