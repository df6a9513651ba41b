package boottest

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// TestFailuresAreReported boots machines that cannot get a peer, before and after the package is
// installed. Each must make the stack roll back, store its reason, and turn itself off in the end.
func TestFailuresAreReported(t *testing.T) {
	for _, f := range []struct {
		name, reason string
		cause        func(c *cluster)
	}{
		{"a missing package", "download failed", func(c *cluster) { clear(c.packages) }},
		{"a missing secret", "ParameterNotFound", func(c *cluster) { c.store.Delete(secretName) }},
		{"an empty snapshot", "was made from snap-", func(c *cluster) {
			c.volumeOf["a"] = c.volume("a", c.volumeOf["a"])
		}},
		{"an invalid secret", "the peer keeps exiting: ", func(c *cluster) {
			c.store.Put(secretName, "too short")
		}},
	} {
		t.Run(f.name, func(t *testing.T) {
			c := newCluster(t)
			f.cause(c)
			c.setEarly(true)
			i := c.prepare("a")
			i.check(writeFiles(i.root, map[string]string{
				"etc/systemd/system/underlay.service.d/soon.conf": "[Service]\nRestartSec=200ms\n"}))
			i.boot()
			c.awaitSignal("SlotA FAILURE", i)
			if got := c.reasonsOf(i); !strings.Contains(got, f.reason) {
				t.Errorf("got the reasons %q, want %q", got, f.reason)
			}
			t.Log(c.reasonsOf(i))
			itest.Eventually(t, waitTimeout, func() error { return c.triedEarly(i) })
			c.setEarly(false)
			c.awaitSignal("Formed FAILURE", i)
			itest.Eventually(t, waitTimeout, func() error { // the service may still be restarting
				_, err := i.run("sh", "-c", "systemctl is-failed underlay || ! systemctl is-enabled underlay")
				return err
			})
			i.awaitDeadlineTimer()
			_, _ = i.run("systemctl", "start", "underlay-deadline.service") // the shutdown may end it
			i.await(waitTimeout)
		})
	}
}

// awaitDeadlineTimer waits until the timer runs that turns off a machine without a peer.
func (i *instance) awaitDeadlineTimer() {
	i.t.Helper()
	itest.Eventually(i.t, waitTimeout, func() error {
		_, err := i.run("systemctl", "is-active", "underlay-deadline.timer")
		return err
	})
}

// outlivesDeadline lets the deadline pass now. The machine must keep running.
func (c *cluster) outlivesDeadline(i *instance) {
	c.t.Helper()
	i.awaitDeadlineTimer()
	_, err := i.run("systemctl", "start", "--wait", "underlay-deadline.service")
	i.check(err)
	if state, _ := i.run("systemctl", "is-system-running"); strings.Contains(state, "stopping") ||
		c.ready(i) != nil {
		c.t.Errorf("slot %s has a peer, but is %s after the deadline", i.slot, state)
	}
}
