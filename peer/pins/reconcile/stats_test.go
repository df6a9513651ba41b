package reconcile

import (
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
)

// The counts match the operations. The age of an operation begins with its first attempt.
func TestPendingIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newOperationSet()
		old, young := merkledag.NewRawNode([]byte("old")).Cid(),
			merkledag.NewRawNode([]byte("young")).Cid()
		expect := func(oldest time.Duration, queued, failed int) {
			t.Helper()
			if u.oldest() != oldest || u.byStatus[clusterapi.TrackerStatusPinQueued] != queued ||
				u.byStatus[clusterapi.TrackerStatusPinError] != failed {
				t.Errorf("oldest %s, %v, want %s, %d and %d", u.oldest(), u.byStatus, oldest, queued, failed)
			}
		}
		expect(0, 0, 0)
		u.set(old, operation{status: clusterapi.TrackerStatusPinQueued})
		time.Sleep(time.Minute) // on the clock of the synctest bubble
		u.set(young, operation{status: clusterapi.TrackerStatusPinQueued})
		u.set(old, operation{status: clusterapi.TrackerStatusPinError, attempts: 1})
		expect(time.Minute, 1, 1)
		u.remove(old)
		time.Sleep(time.Second)
		expect(time.Second, 1, 0)
		u.remove(young)
		u.remove(young)
		expect(0, 0, 0)
	})
}
