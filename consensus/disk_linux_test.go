package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// smallDisk mounts a file system of 128 MiB until the test ends, and returns its directory.
func smallDisk(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=128m")
	if errors.Is(err, syscall.EPERM) {
		t.Skip("needs root, to mount a file system")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// A disk fills to the last byte, in spite of the reserve, on the leader and on a follower. The
// others keep committing, and the peer catches up when it has free space again.
func TestReallyFullDisk(t *testing.T) {
	t.Parallel()
	small := smallDisk(t)
	n := 0
	tc := startCluster(t, 3, func(o *Options) {
		o.Heartbeat = steadyHeartbeat // which also limits a handover
		o.SegmentBytes = 256 << 10
		if n++; n > 1 { // these compact their logs, so the full peer needs a snapshot
			o.SnapshotEntries, o.TrailingEntries, o.SnapshotInterval = 200, 50, 200*time.Millisecond
			return
		}
		o.Dir = filepath.Join(small, "peer")
		o.freeBytes = func(string) (int64, error) { return 1 << 40, nil } // no reserve
	})
	ballast := filepath.Join(small, "ballast")
	t.Cleanup(func() { _ = os.Remove(ballast) }) // after a failure, so that the peer can close
	first := tc.peers[0]
	for round, leads := range []bool{true, false} {
		eventually(t, func() bool {
			leader, _ := tc.leader()
			if (leader == first) == leads {
				return true
			}
			if err := leader.Leadership.Handover(limit(t)); err != nil {
				t.Error(err)
			}
			return false
		})
		fillDisk(t, ballast)
		acked := map[clusterapi.Cid]bool{}
		for i := range 150 {
			var ops []pinset.Op
			for j := range 40 {
				p := pintest.Plain(round*100_000 + i*100 + j)
				p.Name = "some name that takes space"
				ops = append(ops, pinset.PinOp(p))
			}
			if _, err := tc.peers[1+i%2].Commit(limit(t), CommitOptions{}, ops...); err != nil {
				t.Fatalf("round %d, call %d: %v, %+v", round, i, err, first.Status())
			}
			acked[ops[0].Pin.Cid] = true
		}
		if full, other := first.Status(), tc.peers[1].Status(); full.LastIndex >= other.LastIndex {
			t.Fatalf("round %d: the full disk has taken all entries: %+v", round, full)
		}
		if pins, err := first.Pins(WithStale(authz.AsOperator(t.Context()))); err != nil {
			t.Error(err)
		} else if _, err := pins.Len(authz.AsOperator(t.Context())); err != nil {
			t.Error(err)
		}
		testkit.Must(t, os.Remove(ballast))
		mustCommit(t, first, pinset.PinOp(pintest.Plain(900_000+round)))
		for c := range acked {
			if has, err := first.Local().Has(t.Context(), c); !has || err != nil {
				t.Fatalf("an acknowledged pin is missing: %v", err)
			}
		}
		tc.check()
	}
}

// fillDisk writes until the disk is full.
func fillDisk(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	for size := 1 << 20; size > 0; {
		if _, err := f.Write(make([]byte, size)); err != nil {
			size /= 2
		}
	}
	_ = f.Sync()
	_ = f.Close()
}
