package stock

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// expectFound checks that the cluster proves its announcements, and that a stranger still finds the
// pins after the loss of a member.
func expectFound(t *testing.T, c *itest.Cluster, s *stranger, pins []string, unpinned string) {
	op := operator{t: t, on: c.Peers[0]}
	says := func(want string, n int, args ...string) {
		t.Helper()
		itest.Eventually(t, 2*time.Minute, func() error {
			if out, notes, _ := op.run(args...); strings.Count(out, want) != n {
				return fmt.Errorf("underlay %v: got %s %s, want %d times %q", args, out, notes, n, want)
			}
			return nil
		})
	}
	says("valid until", 2, "status", pins[0])
	says("has sent the root block", 2, "check", pins[0])
	op.fails("FAILED announced", "check", unpinned)
	op.must("publish", "--name=prices", writeFile(t, t.TempDir(), "prices.txt", []byte("cheap")))
	says("has sent the root block", 2, "check", "prices")

	lost := c.Peers[1]
	if !strings.Contains(op.must("status", pins[0]), "announced by "+lost.Name) {
		lost = c.Peers[2]
	}
	c.Kill(lost)
	says("FAILED port", 1, "check", pins[0])
	for _, cid := range pins {
		s.ipfs("block", "stat", "--timeout=1m", cid)
	}
}
