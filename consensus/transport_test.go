package consensus

import (
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

func TestStreamsToAFormerMemberAreReleased(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, 3, func(o *Options) { o.Heartbeat = steadyHeartbeat })
	leader, followers := cluster.leader()
	former := followers[0]
	testkit.Must(t, leader.RmPeer(limit(t), former.id))
	if leader.streams.StreamsTo(former.id) == 0 {
		t.Fatal("the leader has pooled no stream to the removed member")
	}
	former.stop()
	former.kill()
	eventually(t, func() bool { return leader.streams.StreamsTo(former.id) == 0 })
}
