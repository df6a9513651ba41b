package packs

import (
	"errors"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// Room returns the room for further packs, and the bytes of the live blocks that the place has
// already. It sends no request. The room is not limited before the store uses a place.
func (c *Tier) Room() (room cold.Room, uploaded int64) {
	if !c.UsesPlace() {
		return cold.Room{}, 0
	}
	return c.room(), c.sum().live
}

// room believes a refusal more than a measurement, because a quota may show in no size.
func (c *Tier) room() cold.Room {
	room, h := c.store.Room(c.reserve()), c.currentHealth()
	if errors.Is(errors.Join(h.failures[renewing], h.failures[uploading]), folder.ErrFull) {
		room.Limited, room.Bytes = true, 0
	}
	return room
}

func (c *Tier) reserve() cold.Reserve {
	return cold.Reserve{PackSize: c.opts.PackSize, Retired: c.sum().retired}
}
