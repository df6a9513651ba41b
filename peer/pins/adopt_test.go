package pins

import (
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
)

func TestAdoptionLowersNoCopies(t *testing.T) {
	with := func(mode clusterapi.PinMode, low, high int) clusterapi.Pin {
		return clusterapi.PinWithOpts(clusterapi.NewCid(cid.MustParse("bafkqaalb")),
			clusterapi.PinOptions{Mode: mode, ReplicationFactorMin: low, ReplicationFactorMax: high})
	}
	const direct, recursive = clusterapi.PinModeDirect, clusterapi.PinModeRecursive
	p := &Pinset{}
	for name, c := range map[string]struct{ old, current, pin, want clusterapi.Pin }{
		"a greater minimum": {with(recursive, 0, 0), with(recursive, 2, 5), with(recursive, 3, 3),
			with(recursive, 3, 5)},
		"recursive with fewer": {with(direct, 3, 3), with(direct, 3, 3), with(recursive, 1, 1),
			with(recursive, 3, 3)},
		"recursive with more": {with(direct, 2, 5), with(direct, 2, 5), with(recursive, 3, 3),
			with(recursive, 3, 5)},
		"recursive by default": {with(direct, 0, 0), with(direct, 2, 3), with(recursive, 0, 0),
			with(recursive, 0, 0)},
	} {
		if got, _, _ := p.adoptedPin(c.old, c.pin, c.current); !got.Equals(c.want) {
			t.Errorf("%s: got %+v", name, got.PinOptions)
		}
	}
}
