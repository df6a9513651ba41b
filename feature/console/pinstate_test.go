package console

import (
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// The most urgent state of the assigned peers counts.
func TestPinStateOf(t *testing.T) {
	const (
		stored, remote, away = clusterapi.TrackerStatusPinned, clusterapi.TrackerStatusRemote,
			clusterapi.TrackerStatusClusterError
		waiting, fetching, failed = clusterapi.TrackerStatusPinQueued, clusterapi.TrackerStatusPinning,
			clusterapi.TrackerStatusPinError
	)
	everywhere := clusterapi.PinWithOpts(clusterapi.CidUndef,
		clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	allocated := clusterapi.PinWithOpts(clusterapi.CidUndef,
		clusterapi.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2})
	allocated.Allocations = []peer.ID{"a", "b"}
	for name, c := range map[string]struct {
		pin      clusterapi.Pin
		statuses []clusterapi.TrackerStatus // of peers a, b and c
		want     pinState
	}{
		"held": {everywhere, []clusterapi.TrackerStatus{stored, stored, stored},
			pinState{state{"good", "held"}, "on 3 of 3 peers", true}},
		"allocated": {allocated, []clusterapi.TrackerStatus{stored, stored, remote},
			pinState{state{"good", "held"}, "on 2 of 2 peers", true}},
		"others": {allocated, []clusterapi.TrackerStatus{stored, stored, away},
			pinState{state{"good", "held"}, "on 2 of 2 peers", true}},
		"one away": {everywhere, []clusterapi.TrackerStatus{stored, away, stored},
			pinState{state{"good", "held"}, "on 2 of 3 peers, no answer from 1", true}},
		"all away": {everywhere, []clusterapi.TrackerStatus{away, away, away},
			pinState{state{"bad", "unreachable"}, "held on 0 of 3 peers, no answer from 3", false}},
		"waiting": {everywhere, []clusterapi.TrackerStatus{stored, waiting, stored},
			pinState{state{"warn", "waiting"}, "held on 2 of 3 peers", false}},
		"fetching": {everywhere, []clusterapi.TrackerStatus{waiting, fetching, stored},
			pinState{state{"warn", "fetching"}, "held on 1 of 3 peers", false}},
		"error": {everywhere, []clusterapi.TrackerStatus{fetching, waiting, failed},
			pinState{state{"bad", "failing"}, "held on 0 of 3 peers", false}},
		"error away": {everywhere, []clusterapi.TrackerStatus{away, stored, failed},
			pinState{state{"bad", "failing"}, "held on 1 of 3 peers, no answer from 1", false}},
	} {
		s := pinstatus.Status{GlobalPinInfo: clusterapi.GlobalPinInfo{
			Allocations: c.pin.Allocations, PeerMap: make(map[string]clusterapi.PinInfoShort)}}
		for i, status := range c.statuses {
			s.PeerMap[[]peer.ID{"a", "b", "c"}[i].String()] = clusterapi.PinInfoShort{Status: status}
		}
		if got := pinStateOf(s.Summary()); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
