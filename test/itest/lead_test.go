package itest

import (
	"strings"
	"testing"
	"time"
)

func testLeadByCommand(t *testing.T, c *Cluster) {
	chosen, u := c.Others(c.Leader())[0], c.shell()
	// A busy machine may hold another election, which ends the choice.
	Eventually(t, time.Minute, func() error {
		u.run("", "peers", "lead", chosen.Name)
		_, row, _ := strings.Cut(u.must("status"), "\n"+chosen.Name)
		row, _, _ = strings.Cut(row, "\n")
		return contains(row, "leads by command")
	})
	u.says("audit", "move the lead to the member "+chosen.ID)
	for _, args := range []string{"", "nobody", "--auto " + chosen.Name} {
		if out := u.run("", strings.Fields("peers lead "+args)...); out.code == 0 {
			t.Errorf("peers lead %s is accepted: %s", args, out.stdout)
		}
	}
	u.must("peers", "lead", "--auto")
	u.says("audit", "let the lead move by itself")
}
