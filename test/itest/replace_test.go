package itest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// A peer dies, and EC2 terminates its instance. A new peer with an empty disk in the same slot
// takes its place: the cluster has three voters again, and all pins have as many holders as before.
func TestReplaceLostVolume(t *testing.T) {
	t.Parallel()
	c := Start(t)
	cloud := c.onEC2()
	old := c.Others(c.Leader())[0]
	slot := slices.Index(c.Peers, old)
	stay := c.Others(old)
	const files = 20
	c.pinOn(files, 2, old)
	for i := range files {
		c.add(c.Peers[i%3], fmt.Appendf(nil, "everywhere %d", i), "")
	}
	Eventually(t, time.Minute, func() error { return stay[0].checkHeld(c.Peers...) })

	l := c.startLoad("replacement", through(stay, true, 100*time.Millisecond)...)
	c.Kill(old)
	cloud.set(func(e *ec2) { e.states["i-"+letter(slot)] = "terminated" })
	fresh := c.prepare("peer4", 0, 1, 2)
	c.place(fresh, cloud, letter(slot), "i-new")
	c.Restart(fresh)
	began := time.Now()
	c.AwaitReady(fresh)
	t.Logf("new peer ready after %s", time.Since(began).Round(time.Millisecond))
	status, err := fresh.consensus()
	if err != nil {
		t.Fatal(err)
	}
	fresh.ID = status.ID
	three := append(slices.Clone(stay), fresh)
	Eventually(t, time.Minute, func() error { return checkVoters(three...) })
	t.Logf("three voters after %s", time.Since(began).Round(time.Millisecond))
	l.stop()
	Eventually(t, time.Minute, func() error { return stay[0].checkHeld(three...) })
	t.Logf("all pins held again after %s", time.Since(began).Round(time.Millisecond))
	l.end()
	l.expectNoFailures()
}

// letter returns the name of the n-th slot.
func letter(n int) string { return string(rune('a' + n)) }

// checkVoters returns nil if exactly these peers are members, and all of them voters.
func checkVoters(peers ...*Peer) error {
	for _, p := range peers {
		s, err := p.consensus()
		if err != nil {
			return err
		}
		if !s.Voter || s.Leader == "" {
			return fmt.Errorf("%s has no vote yet: %+v", p.Name, s)
		}
		if err := p.reaches(len(peers)); err != nil {
			return err
		}
	}
	return nil
}

// checkHeld returns nil if every pin has the required number of holders, and all of them are among
// the given peers.
func (p *Peer) checkHeld(peers ...*Peer) error {
	all, err := p.statuses("")
	if err != nil {
		return err
	}
	for _, s := range all {
		pin, err := p.Allocation(s.Cid)
		if err != nil {
			return err
		}
		want, held := len(peers), 0
		if pin.ReplicationFactorMin > 0 {
			want = pin.ReplicationFactorMin
		}
		for id, info := range s.PeerMap {
			if !slices.ContainsFunc(peers, func(q *Peer) bool { return q.ID == id }) {
				return fmt.Errorf("%s is allocated to %s, which is no member: %v", s.Name, id, info)
			}
			if info.Status == clusterapi.TrackerStatusPinned.String() {
				held++
			}
		}
		if held != want {
			return fmt.Errorf("%s (%s) is held by %d peers, want %d", s.Cid, s.Name, held, want)
		}
	}
	return nil
}

// A peer keeps its slot while EC2 reports its instance as running, or reports nothing. A new peer
// in the same slot gets no vote. `underlay status` shows the reason, and the log has each reason
// once.
func TestNoReplacementOfTheLiving(t *testing.T) {
	t.Parallel()
	c := Start(t)
	cloud := c.onEC2()
	leader := c.Leader()
	old := c.Others(leader)[0]
	slot := letter(slices.Index(c.Peers, old))
	founders := slices.Clone(c.Peers)
	c.add(leader, []byte("held by three"), "")
	c.Kill(old)
	fresh := c.prepare("peer4", 0, 1, 2)
	c.place(fresh, cloud, slot, "i-new")
	c.RestartReady(fresh)

	c.awaitReason(leader, fresh, "i-"+slot+" is running")
	Eventually(t, 20*time.Second, func() error { // the overview may be a second old
		out := c.shell().run("", "--api", leader.API, "status")
		if err := contains(out.stdout, "no vote: the vote of slot "+slot); err != nil {
			return fmt.Errorf("%w%s", err, out.stderr)
		}
		return contains(out.stdout, "Do not replace another disk yet: ")
	})
	cloud.set(func(e *ec2) { e.down = true })
	c.awaitReason(leader, fresh, "EC2 is down")
	cloud.awaitRequests(7) // an attempt makes up to three
	// On a busy machine, a request that times out is a further reason.
	reasons := regexp.MustCompile("a new member waits for a vote.*").FindAllString(leader.log(t), -1)
	if n := len(reasons); n < 2 || len(slices.Compact(slices.Clone(reasons))) < n {
		t.Errorf("%s has not logged each change of the reason once: %q", leader.Name, reasons)
	}
	c.add(leader, []byte("while the new one waits"), "")

	c.RestartReady(old)
	for _, p := range founders {
		if s, err := p.consensus(); err != nil || !s.Voter {
			t.Errorf("%s after the restart of the old peer: %+v, %v, want a vote", p.Name, s, err)
		}
	}
	if s, err := fresh.consensus(); err != nil || s.Voter {
		t.Errorf("new peer after the restart of the old one: %+v, %v, want no vote", s, err)
	}
}

// awaitRequests waits for n requests to EC2 while it is down.
func (e *ec2) awaitRequests(n int) {
	e.t.Helper()
	Eventually(e.t, 3*time.Minute, func() error { // the leader pauses between its attempts
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.asked < n {
			return fmt.Errorf("%d requests to EC2 while it was down, want %d", e.asked, n)
		}
		return nil
	})
}

// awaitReason waits until the leader reports a reason why the new peer has no vote.
func (c *Cluster) awaitReason(leader, fresh *Peer, text string) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error {
		self, err := fresh.consensus()
		if err != nil {
			return err
		}
		fresh.ID = self.ID
		s, err := leader.consensus()
		if err == nil && !strings.Contains(s.Waiting[fresh.ID], text) {
			err = fmt.Errorf("the leader's status lacks the reason %q: %+v", text, s)
		}
		return err
	})
}

// After the loss of two of three disks, new peers in their slots wait: without a leader no peer
// joins, and they found no cluster of their own. They join after `underlay recover-majority` on the
// survivor.
func TestTwoVolumesLost(t *testing.T) {
	t.Parallel()
	c := Start(t)
	cloud := c.onEC2()
	cid := c.add(c.Peers[0], []byte("on all three"), "")
	survivor := c.Peers[0]
	Eventually(t, time.Minute, func() error { return survivor.PinnedOn(cid, 3) })
	var fresh []*Peer
	c.KillAll(c.Peers[1], c.Peers[2])
	for i, slot := range []string{"b", "c"} {
		cloud.set(func(e *ec2) { e.states["i-"+slot] = "terminated" })
		p := c.prepare(fmt.Sprint("peer", 4+i), 0, 1, 2)
		c.place(p, cloud, slot, "i-new-"+slot)
		c.Restart(p)
		fresh = append(fresh, p)
		Eventually(t, time.Minute, func() error {
			return p.waitsFor("waiting for the first members to let this one in")
		})
	}
	before := time.Now()
	for _, p := range append(fresh, survivor) { // longer than a replacement takes
		Eventually(t, time.Minute, func() error {
			if s, err := p.consensus(); err != nil || s.Leader != "" {
				t.Fatalf("%s without a majority: %+v, %v, want no leader", p.Name, s, err)
			}
			if time.Since(before) < 20*time.Second {
				return fmt.Errorf("only %s have passed", time.Since(before))
			}
			return nil
		})
	}
	if got, err := survivor.Fetch("/ipfs/" + cid); err != nil || string(got) != "on all three" {
		t.Errorf("gateway of the survivor: %q, %v, want on all three", got, err)
	}

	c.Stop(survivor)
	if out, err := underlay(t, "recover-majority", "--data-dir", filepath.Join(survivor.dir, "data"),
		"--yes"); err != nil {
		t.Fatalf("recover-majority: %v: %s", err, out)
	}
	c.Restart(survivor)
	began := time.Now()
	three := append(fresh, survivor)
	c.AwaitReady(three...)
	Eventually(t, time.Minute, func() error { return checkVoters(three...) })
	Eventually(t, time.Minute, func() error { return survivor.PinnedOn(cid, 3) })
	t.Logf("three voters that hold all pins %s after the recovery",
		time.Since(began).Round(time.Millisecond))
}

// waitsFor returns nil if a peer is not ready for this reason.
func (p *Peer) waitsFor(reason string) error { return p.refusesWith("/health", reason) }

// refusesWith returns nil if the peer refuses a GET of the path with that reason.
func (p *Peer) refusesWith(path, reason string) error {
	_, err := p.Do("GET", path)
	if err == nil || !strings.Contains(err.Error(), reason) {
		return fmt.Errorf("GET %s of %s: %v, want the reason %q", path, p.Name, err, reason)
	}
	return nil
}
