package consensus

import (
	"errors"
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// A cluster is vacant only without other members, pins and unknown values. CheckEmptyOffline gives
// the same result for the closed consensus.
func TestVacant(t *testing.T) {
	for name, test := range map[string]struct {
		use    func(*testing.T, *testCluster)
		vacant bool
	}{
		"new": {func(*testing.T, *testCluster) {}, true},
		"an initial value": {func(t *testing.T, tc *testCluster) {
			mustCommit(t, tc.peers[0], pinset.SetValueOp("by", []byte("x")))
		}, true},
		"values that a peer writes by itself": {func(t *testing.T, tc *testCluster) {
			for _, key := range []string{"public/a", "cert/host/a", "self/key", "backup/a"} {
				mustCommit(t, tc.peers[0], pinset.SetValueOp(key, []byte("x")))
			}
		}, true},
		"a pin": {func(t *testing.T, tc *testCluster) {
			mustCommit(t, tc.peers[0], pinset.PinOp(pintest.Plain(1)))
		}, false},
		"a pin that is gone": {func(t *testing.T, tc *testCluster) {
			mustCommit(t, tc.peers[0], pinset.PinOp(pintest.Plain(1)))
			mustCommit(t, tc.peers[0], pinset.UnpinOp(pintest.Plain(1).Cid))
		}, true},
		"a value": {func(t *testing.T, tc *testCluster) {
			mustCommit(t, tc.peers[0], pinset.SetValueOp("key/ann", []byte("x")))
		}, false},
		"a record of another peer": {func(t *testing.T, tc *testCluster) {
			mustCommit(t, tc.peers[0], pinset.SetMemberOp(pintest.Peer(7), []byte("{}")))
		}, false},
		"another member": {func(t *testing.T, tc *testCluster) {
			testkit.Must(t, tc.peers[0].AddPeer(limit(t), tc.peers[1].id))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			tc := openPeers(t, 2, nil)
			peer := tc.peers[0]
			testkit.Must(t, peer.Bootstrap(tc.ids()[:1]))
			<-peer.Ready(t.Context())
			test.use(t, tc)
			check := func(when string, err error) {
				t.Helper()
				if (err == nil) != test.vacant || err != nil && !errors.Is(err, ErrNotEmpty) {
					t.Errorf("%s: %v", when, err)
				}
			}
			check("open", peer.CheckEmpty(authz.AsOperator(t.Context())))
			for _, m := range tc.peers {
				m.stop()
			}
			check("closed", CheckEmptyOffline(peer.opts.Dir, peer.id, pintest.Logger()))
		})
	}
}

// An acknowledged operation counts even if the process died before the state on disk had it.
func TestVacantAfterACrash(t *testing.T) {
	tc := startCluster(t, 1, nil)
	peer := tc.peers[0]
	mustCommit(t, peer, pinset.PinOp(pintest.Plain(1)))
	var left string // the files of a dead process
	testkit.Eventually(t, time.Minute, "a copy of the files", func() bool {
		left = t.TempDir()
		err := os.CopyFS(left, os.DirFS(peer.opts.Dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the running peer removes files
			t.Fatal(err)
		}
		return err == nil
	})
	if err := CheckEmptyOffline(left, peer.id, pintest.Logger()); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("a pin was acknowledged: %v", err)
	}
}
