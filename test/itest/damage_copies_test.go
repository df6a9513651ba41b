package itest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// lostCopy is a cluster of two holders. One has lost blocks, and has no space to fetch them again.
type lostCopy struct {
	*Cluster
	whole, victim *Peer
	content       []byte
	cid           string
}

// No caller counts a copy that has lost blocks, and every caller counts it after its repair.
func TestLostCopyDoesNotCount(t *testing.T) {
	t.Parallel()
	losePacks := func(dir string) error { return lose(dir, ".car", -1) }
	losses := []struct {
		name string
		stop func(*Cluster, *Peer) // nil: the peer keeps running
		lose func(dir string) error
	}{
		{"store", (*Cluster).Stop, os.RemoveAll},
		{"packs while running", nil, losePacks},
		{"packs after a kill", (*Cluster).Kill, losePacks},
		{"packs", (*Cluster).Stop, losePacks},
	}
	for _, loss := range losses[:testkit.Scaled(2, len(losses))] {
		t.Run(loss.name, func(t *testing.T) {
			t.Parallel()
			c := startLostCopy(t)
			if loss.stop != nil {
				loss.stop(c.Cluster, c.victim)
			}
			c.must(nil, loss.lose(filepath.Join(c.victim.dir, "data", "ipfs", "packs")))
			if loss.stop != nil {
				c.RestartReady(c.victim)
			}
			Eventually(t, time.Minute, func() error { return c.whole.PinnedOn(c.cid, 1) })
			for _, caller := range []struct {
				name  string
				check func() error
			}{
				{"status", c.checkMargin},
				{"repeated add", c.checkAdd},
				{"repeated pin", c.checkPin},
				{"fewer copies", c.checkFewerCopies},
				{"drain", c.checkDrain},
				{"removal", c.checkRemoval},
			} {
				if err := caller.check(); err != nil {
					t.Errorf("%s: %v", caller.name, err)
				}
			}
			if !t.Failed() {
				c.repairAndRemove(t)
			}
		})
	}
}

func startLostCopy(t *testing.T) lostCopy {
	c := lostCopy{Cluster: Start(t, "--peers", "2"), content: testkit.Noise(8901, 1<<20)}
	c.whole, c.victim = c.Peers[0], c.Peers[1]
	c.cid = c.addOn(c.content, c.whole, c.victim)
	c.must(nil, c.whole.WriteFile("/file", testkit.Noise(8902, 600<<10)))
	Eventually(t, time.Minute, c.checkFilesHeld)
	limitStorage(t, "1kB", c.victim)
	return c
}

func (c lostCopy) checkMargin() error {
	Eventually(c.t, time.Minute, func() error {
		var o api.Overview
		if err := c.whole.get("/overview", &o); err != nil || o.MayLose == nil || o.MayLose.Content > 0 {
			return fmt.Errorf("the cluster may lose %+v, %v", o.MayLose, err)
		}
		return nil
	})
	return nil
}

// checkRefused returns nil for the error of a write that has found no second copy.
func checkRefused(err error) error {
	if err == nil {
		return errors.New("it is acknowledged with one whole copy")
	}
	return nil
}

func (c lostCopy) checkAdd() error {
	return checkRefused(c.whole.restAdd("replication=2&stream-channels=false", c.content))
}

func (c lostCopy) checkPin() error {
	_, err := c.victim.RPC("pin/add", c.cid)
	return checkRefused(err)
}

// checkKept collects on the whole holder, which first gives up all confirmed surplus copies.
func (c lostCopy) checkKept() error {
	Eventually(c.t, time.Minute, c.whole.collect)
	return c.whole.hasDAG(c.cid)
}

func (c lostCopy) checkFewerCopies() error {
	c.must(c.whole.Do(http.MethodPost, "/pins/"+c.cid+"?replication=1&user-allocations="+c.victim.ID))
	return c.checkKept()
}

func (c lostCopy) checkDrain() error {
	c.must(c.whole.Do(http.MethodPost, "/peers/"+c.whole.ID+"/drain"))
	return c.checkKept()
}

func (c lostCopy) checkRemoval() error {
	_, err := c.victim.Do(http.MethodDelete, "/peers/"+c.whole.ID)
	if !isStatus(err, http.StatusConflict) || !strings.Contains(err.Error(), c.cid) {
		return fmt.Errorf("got %v, want a 409 that names the pin", err)
	}
	return nil
}

// repairAndRemove gives the victim space, and removes the other peer as soon as that is allowed.
func (c lostCopy) repairAndRemove(t *testing.T) {
	limitStorage(t, "1GB", c.victim)
	Eventually(t, 2*time.Minute, func() error {
		_, err := c.victim.Do(http.MethodDelete, "/peers/"+c.whole.ID)
		return err
	})
	c.KillAll(c.whole)
	c.must(nil, c.victim.hasDAG(c.cid))
	Eventually(t, time.Minute, c.checkFilesHeld)
}

// A balancer must avoid a peer whose volume of packs is gone, because all its writes fail.
func TestPeerWithoutItsVolumeIsNotReady(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1")
	p := c.Peers[0]
	cid := p.mustAdd(t, testkit.Noise(8904, 1000), "")
	packs := filepath.Join(p.dir, "data", "ipfs", "packs")
	c.must(nil, os.Rename(packs, packs+".unmounted"))
	Eventually(t, time.Minute, func() error {
		return contains(fmt.Sprint(health(p)), "mount its volume")
	})
	c.must(nil, os.Rename(packs+".unmounted", packs))
	c.AwaitReady(p)
	Eventually(t, time.Minute, func() error { return p.PinnedOn(cid, 1) })
}

// The remains of the only copy keep their holder in the cluster.
func TestPartialCopyBlocksItsRemoval(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "2")
	other, holder := c.Peers[0], c.Peers[1]
	cid := c.addOn(testkit.Noise(8903, 1<<20), holder)
	Eventually(t, time.Minute, other.collect) // it may have fetched blocks during the add
	packs, err := filepath.Glob(filepath.Join(holder.dir, "data", "ipfs", "packs", "kept-*.car"))
	c.must(nil, errors.Join(err, os.Truncate(packs[0], 600<<10)))
	Eventually(t, time.Minute, func() error {
		info, err := other.Status(cid)
		return errors.Join(err, contains(info.PeerMap[holder.ID].Status.String(), "pinning"))
	})
	if _, err := other.Do(http.MethodDelete, "/peers/"+holder.ID); !isStatus(err, 409) ||
		!strings.Contains(err.Error(), cid) {
		t.Errorf("got %v, want a 409 that names the pin", err)
	}
}
