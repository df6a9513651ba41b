package itest

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// warnings returns the warnings and errors in a peer's log after the given number of lines.
func (p *Peer) warnings(t *testing.T, since int) (found []string) {
	t.Helper()
	for _, l := range p.logged(t)[since:] {
		if l["level"] == "WARN" || l["level"] == "ERROR" {
			found = append(found, fmt.Sprint(l["logger"], ": ", l["msg"], " ", l["error"]))
		}
	}
	return found
}

// The loss of a follower is logged once, by the leader. The loss of a leader is logged once by each
// other peer.
func TestOneLineForOneFailure(t *testing.T) {
	c := Start(t, "--config", settingsFile(t, "log: {format: json}\n"))
	first := c.Leader()
	rest := c.Others(first)
	before := make(map[*Peer]int)
	mark := func() {
		for _, p := range c.Peers {
			before[p] = len(p.logged(t))
		}
	}
	// work makes the peers contact the lost one repeatedly.
	work := func(peers ...*Peer) {
		for i := range 40 {
			Eventually(t, 30*time.Second, func() error {
				cid, err := peers[i%len(peers)].Add(fmt.Appendf(nil, "work %d %d", i, len(before)), "")
				if err == nil {
					c.Acked(cid)
				}
				return err
			})
		}
	}
	// expect checks the warnings since mark.
	expect := func(event string, p *Peer, want ...string) {
		t.Helper()
		if len(want) > 0 {
			Eventually(t, time.Minute, func() error { // a heartbeat first dials for 15 s
				if got := p.warnings(t, before[p]); len(got) < len(want) {
					return fmt.Errorf("%s: %s has logged %q, want %q", event, p.Name, got, want)
				}
				return nil
			})
		}
		if got := p.warnings(t, before[p]); !slices.Equal(got, want) {
			t.Errorf("%s: %s has logged %q, want %q", event, p.Name, got, want)
		}
	}
	mark()
	c.Kill(rest[0])
	work(first, rest[1])
	expect("a follower is killed", first, "underlay/consensus: a member does not answer <nil>")
	expect("a follower is killed", rest[1])
	mark()
	c.RestartReady(rest[0])
	expect("a follower is back", first)

	mark()
	c.Kill(first)
	work(rest...)
	next := c.Leader()
	for _, p := range rest {
		want := []string{"underlay/consensus: the cluster has no leader <nil>"}
		if p == next {
			want = append(want, "underlay/consensus: a member does not answer <nil>")
		}
		expect("the leader is killed", p, want...)
	}
	c.RestartReady(first)
}
