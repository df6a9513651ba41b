package console

import (
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// The most urgent state of the assigned peers counts.
func TestPinStateOf(t *testing.T) {
	const (
		stored, remote, away = api.TrackerStatusPinned, api.TrackerStatusRemote,
			api.TrackerStatusClusterError
		waiting, fetching, failed = api.TrackerStatusPinQueued, api.TrackerStatusPinning,
			api.TrackerStatusPinError
	)
	everywhere := api.PinWithOpts(api.CidUndef, api.PinOptions{ReplicationFactorMin: -1,
		ReplicationFactorMax: -1})
	allocated := api.PinWithOpts(api.CidUndef, api.PinOptions{ReplicationFactorMin: 1,
		ReplicationFactorMax: 2})
	allocated.Allocations = []peer.ID{"a", "b"}
	for name, c := range map[string]struct {
		pin      api.Pin
		statuses []api.TrackerStatus // of peers a, b and c
		want     pinState
	}{
		"stored": {everywhere, []api.TrackerStatus{stored, stored, stored},
			pinState{state{"good", "stored"}, "on 3 of 3 peers", true}},
		"allocated": {allocated, []api.TrackerStatus{stored, stored, remote},
			pinState{state{"good", "stored"}, "on 2 of 2 peers", true}},
		"others": {allocated, []api.TrackerStatus{stored, stored, away},
			pinState{state{"good", "stored"}, "on 2 of 2 peers", true}},
		"one away": {everywhere, []api.TrackerStatus{stored, away, stored},
			pinState{state{"good", "stored"}, "on 2 of 3 peers, no answer from 1", true}},
		"all away": {everywhere, []api.TrackerStatus{away, away, away},
			pinState{state{"bad", "unreachable"}, "stored on 0 of 3 peers, no answer from 3", false}},
		"waiting": {everywhere, []api.TrackerStatus{stored, waiting, stored},
			pinState{state{"warn", "waiting"}, "stored on 2 of 3 peers", false}},
		"fetching": {everywhere, []api.TrackerStatus{waiting, fetching, stored},
			pinState{state{"warn", "fetching"}, "stored on 1 of 3 peers", false}},
		"error": {everywhere, []api.TrackerStatus{fetching, waiting, failed},
			pinState{state{"bad", "failed"}, "stored on 0 of 3 peers", false}},
		"error away": {everywhere, []api.TrackerStatus{away, stored, failed},
			pinState{state{"bad", "failed"}, "stored on 1 of 3 peers, no answer from 1", false}},
	} {
		s := pinstatus.Status{GlobalPinInfo: api.GlobalPinInfo{
			Allocations: c.pin.Allocations, PeerMap: make(map[string]api.PinInfoShort)}}
		for i, status := range c.statuses {
			s.PeerMap[[]peer.ID{"a", "b", "c"}[i].String()] = api.PinInfoShort{Status: status}
		}
		if got := pinStateOf(s.Summary()); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
