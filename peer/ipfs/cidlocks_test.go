package ipfs

import (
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
