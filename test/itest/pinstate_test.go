package itest

import (
	"errors"
	"net/http"
	"regexp"
	"testing"
	"time"
)

// allAgree checks that the command line, the overview and the console describe pins alike, while
// peer2 is down. One pin, "nowhere", is not available on any peer.
func (c *Cluster) allAgree(t *testing.T) {
	t.Helper()
	p, u := c.Peers[0], newUser(t)
	pair := InlineCID("on two peers")
	c.must(p.Do(http.MethodPost, "/pins/"+pair+"?name=pair&replication-min=2&replication-max=2"))
	defer func() { c.must(p.Do(http.MethodDelete, "/pins/"+pair)) }()
	say := func(args ...string) string {
		out := u.must(append([]string{"--api", p.API}, args...)...)
		return regexp.MustCompile(`  +`).ReplaceAllString(out, "  ")
	}
	const result = "peer2 is down. All content is available, except 1 pin without a reachable copy. " +
		"The content of 1 pin may never have arrived, or may be on an absent peer."
	Eventually(t, time.Minute, func() error {
		overview, err := p.Do(http.MethodGet, "/overview")
		return errors.Join(err, contains(string(overview), result), contains(say("status"), result),
			contains(say("pin", "ls", "--status=pinned", "--prefix=pair"), "pair  2/2"),
			contains(say("pin", "ls", "--status=remote"), "pair  2/2"),
			contains(say("pin", "ls", "--status=remote"), "one  1/1"),
			contains(say("pin", "ls", "--status=error", "--prefix=pin 0001"), "pin 0001  2/3"),
			contains(say("status", pair), "2 of 2 peers hold it"))
	})
}
