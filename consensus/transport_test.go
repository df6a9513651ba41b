package consensus

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// streamsTo counts the streams to a peer that raft has opened and not yet released.
func (s *streamLayer) streamsTo(id peer.ID) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		if !c.incoming && c.Conn().RemotePeer() == id {
			n++
		}
	}
	return n
}

func TestStreamsToAFormerMemberAreReleased(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, 3, func(o *Options) { o.Heartbeat = steadyHeartbeat })
	leader, followers := cluster.leader()
	former := followers[0]
	testkit.Must(t, leader.RmPeer(limit(t), former.id))
	if leader.streams.streamsTo(former.id) == 0 {
		t.Fatal("the leader has pooled no stream to the removed member")
	}
	former.stop()
	former.kill()
	eventually(t, func() bool { return leader.streams.streamsTo(former.id) == 0 })
}
