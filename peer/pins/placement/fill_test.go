package placement

import (
	"fmt"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Uploads through the first member fill the usable free space, without any help from the mover.
func TestUploadsFillUnequalDisks(t *testing.T) {
	for _, tc := range []struct {
		sizes  []uint64
		copies int
		usable uint64
	}{
		{[]uint64{40, 100, 160}, 2, 140},
		{[]uint64{160, 100, 40}, 2, 140},
		{[]uint64{50, 50, 100}, 2, 100},
		{[]uint64{60, 60, 60, 60, 60}, 2, 150},
		{[]uint64{30, 30, 40, 100, 100}, 3, 100},
		{[]uint64{20, 30, 50, 100, 500}, 3, 100},
	} {
		c := Cluster{Tolerance: Tolerance}
		for i, size := range tc.sizes {
			c.Members = append(c.Members, Member{ID: peer.ID(fmt.Sprint(i)), Size: size, FreeSpace: size})
		}
		if stored := fillUp(c, tc.copies); stored < tc.usable*95/100 {
			t.Errorf("disks %v with %d copies take %d of %d", tc.sizes, tc.copies, stored, tc.usable)
		}
	}
}

// fillUp adds pins of one byte until one is refused, and returns their number.
func fillUp(c Cluster, copies int) (stored uint64) {
	for ; ; stored++ {
		pin := Pin{Key: fmt.Sprint(stored), Min: copies, Max: copies, Size: 1,
			Write: &Write{Need: copies, Receiver: c.Members[0].ID}}
		step := Next(pin, c)
		if CheckWrite(pin, c, step) != nil {
			return stored
		}
		for i, m := range c.Members {
			if slices.Contains(step.Add, m.ID) {
				c.Members[i].Used++
				c.Members[i].FreeSpace--
			}
		}
	}
}
