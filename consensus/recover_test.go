package consensus

import (
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// A majority is lost for good. The recovered survivor continues alone with everything acknowledged,
// and accepts new members.
func TestRecover(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		tune func(*Options)
	}{
		{"from the log", nil},
		{"from a snapshot and the log", func(o *Options) {
			o.SnapshotEntries, o.TrailingEntries, o.SnapshotInterval = 20, 5, 50*time.Millisecond
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tc := openPeers(t, 4, tt.tune)
			testkit.Must(t, tc.peers[0].Bootstrap(tc.ids()[:3]))
			for n := range 300 {
				mustCommit(t, tc.peers[n%3], pinset.PinOp(pintest.Plain(n)))
			}
			survivor, newcomer := tc.peers[1], tc.peers[3]
			testkit.Must(t, survivor.Barrier(limit(t)))
			for _, m := range tc.peers[:3] {
				m.stop()
			}
			testkit.Must(t, Recover(survivor.opts.Dir, survivor.opts.Host.ID(), pintest.Logger()))
			survivor.start()
			<-survivor.Ready(t.Context())
			if n := len(pintest.List(t, survivor.Local())); n != 300 {
				t.Errorf("%d pins after the recovery, want 300", n)
			}
			mustCommit(t, survivor, pinset.PinOp(pintest.Plain(1000)))
			ids, err := survivor.RaftConfig.Peers(t.Context())
			if err != nil || !sameIDs(ids, []peer.ID{survivor.id}) {
				t.Errorf("members %v, %v", ids, err)
			}
			testkit.Must(t, survivor.AddPeer(limit(t), newcomer.id))
			<-newcomer.Ready(t.Context())
			if n := len(pintest.List(t, newcomer.Local())); n != 301 {
				t.Errorf("the new member has %d pins, want 301", n)
			}
		})
	}
}

func TestRecoverNeedsState(t *testing.T) {
	if err := Recover(t.TempDir(), pintest.Peer(1), pintest.Logger()); !errors.Is(err, ErrNoState) {
		t.Errorf("got %v, want ErrNoState", err)
	}
}
