package ipfs

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
)

// A lock lasts through a commit, which may wait long for a leader. It holds up no other CID.
func TestLocksOfCIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p LocalPins
		cids := make([]clusterapi.Cid, 2000)
		for i := range cids {
			cids[i] = clusterapi.NewCid(block.NewBlock([]byte{byte(i), byte(i >> 8)}).Cid())
		}
		unlock := p.Lock(cids[0].Cid)
		p.LockAll(append(cids[1:], cids[1]))() // one of them twice
		var waiting sync.WaitGroup
		entered := 0
		for _, order := range [][]clusterapi.Cid{{cids[0], cids[1]}, {cids[1], cids[0]}} {
			waiting.Go(func() {
				defer p.LockAll(order)()
				entered++
			})
		}
		if synctest.Wait(); entered != 0 {
			t.Errorf("%d callers got a lock that is held", entered)
		}
		unlock()
		if waiting.Wait(); entered != 2 || len(p.locks.held) != 0 {
			t.Errorf("%d callers got the lock, want 2; %d locks are left", entered, len(p.locks.held))
		}
	})
}

func TestWritesShareTheLockOfABase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p LocalPins
		named := func(name string) []clusterapi.Cid {
			return []clusterapi.Cid{clusterapi.NewCid(block.NewBlock([]byte(name)).Cid())}
		}
		var order []string
		var waiting sync.WaitGroup
		enter := func(name string, bases ...clusterapi.Cid) {
			waiting.Go(func() {
				defer p.LockAll(named(name), bases...)()
				order = append(order, name)
			})
			synctest.Wait()
		}
		unlock := p.LockAll(named("first"), named("base")...)
		enter("second", named("base")...)
		enter("base", named("base")...) // a change of the base waits, and later writes wait for it
		enter("third", named("base")...)
		order = append(order, "first")
		unlock()
		waiting.Wait()
		if got := strings.Join(order, " "); got != "second first base third" || p.HasLockedCids() {
			t.Errorf("the order is %q; locks are left: %t", got, p.HasLockedCids())
		}
	})
}
