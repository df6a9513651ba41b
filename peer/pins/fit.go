package pins

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/borrow"
)

// CheckRoom returns an error if the members have no room for new content of the given size, in the
// default number of copies. It assumes that the content can be spread over them in any way.
func (a *Allocator) CheckRoom(ctx context.Context, bytes uint64) error {
	wanted, _, err := a.copiesFor(ctx, Write{}, "", api.PinOptions{})
	if err != nil {
		return err
	}
	cluster, err := a.cluster(ctx)
	if err != nil {
		return err
	}
	var stores int
	var room uint64
	for _, m := range cluster.Members {
		if !m.Stores() {
			continue
		}
		free := m.Room
		if m.Size == 0 { // a member that has not reported its disk size counts as unlimited
			free = math.MaxUint64
		}
		stores++
		room += min(free, bytes) // a member holds one copy at most
	}
	copies := min(wanted.Min, stores)
	if copies < 0 {
		copies = stores
	}
	if needed := uint64(copies) * bytes; room < needed {
		return fmt.Errorf("the peers lack %s of room for the copies; run \"underlay gc\", raise "+
			"storage.max, or add peers", human.Size(needed-room))
	}
	return nil
}

// MostRoom returns the free bytes of the member with the most room.
func (a *Allocator) MostRoom(ctx context.Context) (room uint64, _ error) {
	cluster, err := a.cluster(ctx)
	if err != nil {
		return 0, err
	}
	for _, m := range cluster.Members {
		if borrow.Lends(m) && m.Stores() {
			room = max(room, m.Room)
		}
	}
	// The room counts as unlimited if no live member, apart from edges, has reported its disk size.
	if !slices.ContainsFunc(cluster.Members, borrow.Lends) {
		return math.MaxUint64, nil
	}
	return room, nil
}
