package peer

import (
	"path/filepath"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
)

// Members tell each other their state. One that leaves gets no more pins.
func TestMembersTellHowTheyStand(t *testing.T) {
	checkLeaks(t)
	dir, addrs := t.TempDir(), freePorts(t, 2)
	var peers [2]*runningPeer
	for i, name := range []string{"a", "b"} {
		o := testOptions(filepath.Join(dir, name), addrs[i], addrs...)
		o.Tags = map[string]string{"zone": name}
		peers[i] = startPeer(t, o)
	}
	for _, p := range peers {
		p.awaitReady()
	}
	a, b := peers[0], peers[1]
	for _, p := range peers {
		for _, name := range []string{"freespace", "pinqueue", "ping", "tag:zone"} {
			eventually(t, p.opts.Name+" has "+name+" of both", func() bool {
				return len(p.API().LatestMetrics(authz.AsOperator(t.Context()), name)) == 2 &&
					slices.Contains(p.API().MetricNames(authz.AsOperator(t.Context())), name)
			})
		}
		if alerts := p.API().Alerts(); len(alerts) > 0 {
			t.Errorf("alerts at %s: %v", p.opts.Name, alerts)
		}
		c, err := p.members.Cluster(t.Context())
		if err != nil || len(c.Members) != 2 || c.Members[0].Zone == c.Members[1].Zone {
			t.Errorf("members at %s: %+v, %v", p.opts.Name, c, err)
		}
	}
	b.stop()
	eventually(t, "the one that left is not alive", func() bool {
		return !a.members.Contacts.Alive(b.ID())
	})
}

func TestPlaceOfAnUpload(t *testing.T) {
	checkLeaks(t)
	p := startPeer(t, testOptions(t.TempDir(), freePorts(t, 1)[0]))
	p.awaitReady()
	for _, c := range []struct {
		low, high int
		want      int
		fails     bool
	}{{0, 0, 1, false}, {-1, -1, 1, false}, {1, 1, 1, false}, {2, 3, 0, true}} {
		holders, err := p.API().Place(authz.AsOperator(t.Context()),
			clusterapi.PinOptions{ReplicationFactorMin: c.low,
				ReplicationFactorMax: c.high})
		if len(holders) != c.want || (err != nil) != c.fails {
			t.Errorf("%d to %d copies: %v, %v", c.low, c.high, holders, err)
		}
		if c.want > 0 && !slices.Equal(holders, []peer.ID{p.ID()}) {
			t.Errorf("the holders are %v", holders)
		}
	}
}
