package pins

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// withMembers makes the pinset see empty members of these sizes, which never report any use.
func (r *running) withMembers(sizes ...uint64) (members []placement.Member) {
	for i, size := range sizes {
		members = append(members, placement.Member{ID: pintest.Peer(100 + i), Size: size,
			FreeSpace: size})
	}
	r.Allocator.cluster = func(context.Context) (placement.Cluster, error) {
		return placement.Cluster{Members: slices.Clone(members), Tolerance: placement.Tolerance}, nil
	}
	return members
}

// lostPins returns pins of 10 bytes with two copies each, on five peers that are gone.
func lostPins(first, n int) (pins []backup.Pin) {
	for i := first; i < first+n; i++ {
		pin := clusterapi.PinWithOpts(pintest.Cid(i),
			clusterapi.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2})
		pin.Allocations = []peer.ID{pintest.Peer(i % 5), pintest.Peer((i + 1) % 5)}
		pins = append(pins, backup.Pin{Pin: pin, Bytes: 10, Claims: []backup.Claim{{}}})
	}
	return pins
}

// Without targets, pins with two copies spread over other clusters, in several batches.
func TestRestoreIntoOtherMembers(t *testing.T) {
	const pins = 600 // 6000 bytes a copy
	r := start(t)
	for i, test := range []struct {
		sizes, want []uint64 // bytes for each member
	}{
		{[]uint64{9000}, []uint64{6000}},
		{[]uint64{9000, 9000}, []uint64{6000, 6000}},
		{[]uint64{9000, 1000}, []uint64{6000, 1000}},
		{[]uint64{9000, 9000, 9000}, []uint64{4000, 4000, 4000}},
		{[]uint64{4100, 4100, 4100}, []uint64{4000, 4000, 4000}},
		{[]uint64{6000, 6000, 500}, []uint64{5750, 5750, 500}},
		{[]uint64{9000, 9000, 9000, 9000, 9000}, []uint64{2400, 2400, 2400, 2400, 2400}},
		{[]uint64{2000, 2000, 4000, 4000, 4000}, []uint64{1500, 1500, 3000, 3000, 3000}},
		{[]uint64{1000}, []uint64{6000}}, // every pin needs a holder, even if it does not fit
	} {
		t.Run(fmt.Sprint(test.sizes), func(t *testing.T) {
			members := r.withMembers(test.sizes...)
			saved := lostPins(i*pins, pins)
			ctx, restore := authz.AsOperator(t.Context()), r.BeginRestore(nil)
			for batch := range slices.Chunk(saved, 100) {
				testkit.Must(t, restore.Commit(ctx, batch, nil, nothingStays))
			}
			given := r.bytesByHolder(ctx, t, saved)
			for i, m := range members {
				got, want := given[m.ID], test.want[i]
				if got > max(m.FreeSpace, want) || math.Abs(float64(got)-float64(want)) > float64(want)/10 {
					t.Errorf("member %d has %d of %d bytes, want about %d", i, got, m.FreeSpace, want)
				}
			}
		})
	}
}

// The versions of a site get the same holders, although no two would fit on one by their sizes.
func TestRestoreKeepsVersionsTogether(t *testing.T) {
	r := start(t)
	r.withMembers(15, 15, 15, 15)
	saved := lostPins(0, 6)
	for i := range saved {
		saved[i].Family = []byte("site")
	}
	ctx, restore := authz.AsOperator(t.Context()), r.BeginRestore(nil)
	for batch := range slices.Chunk(saved, 3) {
		testkit.Must(t, restore.Commit(ctx, batch, nil, nothingStays))
	}
	given := slices.Collect(maps.Values(r.bytesByHolder(ctx, t, saved)))
	if !slices.Equal(given, []uint64{60, 60}) {
		t.Errorf("the holders have %v bytes, want all versions on two of them", given)
	}
}

func (r *running) bytesByHolder(ctx context.Context, t *testing.T,
	saved []backup.Pin) map[peer.ID]uint64 {
	t.Helper()
	given := make(map[peer.ID]uint64)
	pins, err := r.o.Consensus.Pins(ctx)
	testkit.Must(t, err)
	for _, s := range saved {
		pin, err := pins.Get(ctx, s.Cid)
		if err != nil || len(pin.Allocations) == 0 || pin.ReplicationFactorMin != 2 {
			t.Fatalf("restored %+v, %v", pin, err)
		}
		for _, id := range pin.Allocations {
			given[id] += s.Bytes
		}
	}
	return given
}

// A backup of an earlier release may have a record without its claim. The repair then needs
// holders too.
func TestRepairWithFewerPeersThanCopies(t *testing.T) {
	w := startWithAlbum(t)
	w.withMembers(9000)
	w.Allocator.policy = replication.New(w.o.Consensus, replication.Copies{Min: 2, Max: 2})
	w.albums.roots = []Root{w.root}
	testkit.Must(t, w.Repair(w.ctx, noQuota()))
	if err := w.o.Consensus.Barrier(w.ctx); err != nil || w.claims() == "" {
		t.Errorf("the record has no claim, %v", err)
	}
}
