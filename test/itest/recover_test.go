package itest

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// After the loss of two of three peers with their disks, the third one is not ready but serves its
// content. `underlay recover-majority` makes it a cluster of one with all acknowledged pins, which
// new peers can join.
func TestRecoverFromLostMajority(t *testing.T) {
	t.Parallel()
	c := Start(t)
	cid := c.add(c.Peers[0], []byte("on all three"), "")
	survivor := c.Peers[2]
	Eventually(t, 30*time.Second, func() error { return survivor.PinnedOn(cid, 3) })
	c.Kill(c.Peers[0])
	c.Kill(c.Peers[1])

	awaitUnready(t, survivor)
	if _, err := survivor.Fetch("/ipfs/" + cid); err != nil {
		t.Errorf("gateway without a quorum: %v", err)
	}
	if _, err := survivor.Do("GET", "/allocations/"+cid+"?consistency=stale"); err != nil {
		t.Errorf("stale read without a quorum: %v", err)
	}

	data := filepath.Join(survivor.dir, "data")
	if out, err := underlay(t, "recover-majority", "--data-dir", data, "--yes"); err == nil ||
		!strings.Contains(out, "in use by another process") {
		t.Errorf("recover-majority of a running peer: %v, want an error: %s", err, out)
	}
	c.Stop(survivor)
	cmd := exec.Command(Underlay(t), "recover-majority", "--data-dir", data)
	cmd.Stdin = strings.NewReader("no\n")
	if out, err := cmd.CombinedOutput(); err == nil ||
		!strings.Contains(string(out), "nothing was changed") {
		t.Errorf("recover-majority without confirmation: %v, want nothing was changed: %s", err, out)
	}
	if out, err := underlay(t, "recover-majority", "--data-dir", data, "--yes"); err != nil ||
		!strings.Contains(out, "only member") {
		t.Fatalf("recover-majority: %v, want only member: %s", err, out)
	}
	c.RestartReady(survivor)
	more := c.add(survivor, []byte("after the recovery"), "")

	fresh := c.prepare("peer4", 2)
	c.RestartReady(fresh)
	for _, cid := range []string{cid, more} {
		Eventually(t, 30*time.Second, func() error { return fresh.PinnedOn(cid, 2) })
	}
}
