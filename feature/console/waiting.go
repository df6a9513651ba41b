package console

import (
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file keeps the uploads that wait for an answer out of the list of content.

// The label of their pins.
const waitingKey, waitingValue = "upload", "awaited an answer"

// isTemporary reports whether a pin expires as soon as one of temporaryPin.
func (c *call) isTemporary(p api.Pin) bool {
	left := p.ExpireAt.Sub(c.o.Pins.Now())
	return left > 0 && left <= time.Hour
}

// holdsOnlyUpload reports whether a pin is temporary, and nobody else needs its content.
func (c *call) holdsOnlyUpload(p api.Pin) bool {
	if !c.isTemporary(p) {
		return false
	}
	claims, err := c.o.Pins.Owners(consensus.WithStale(c.ctx), p.Cid)
	return err == nil && len(claims) == 1
}

// markWaiting labels the pin of an upload, unless the content was pinned before. If that fails, the
// pin is only listed until it ends.
func (c *call) markWaiting(upload string) {
	content, err := parseCID(upload)
	if err != nil {
		return
	}
	if pin, _, err := c.o.Pins.PinRevision(c.ctx, content); err == nil && c.holdsOnlyUpload(pin) {
		_ = c.repin(content, setLabel(waitingKey, waitingValue))
	}
}

// addWaiting adds the CIDs of the waiting uploads to a set.
func (c *call) addWaiting(to map[api.Cid]bool) error {
	q := pinset.Query{MetaKey: waitingKey, MetaValue: waitingValue, Limit: maxScanned}
	_, err := c.o.Pins.ScanPins(consensus.WithStale(c.ctx), q, func(p api.Pin) error {
		if p.Metadata[waitingKey] == waitingValue && c.holdsOnlyUpload(p) {
			to[p.Cid] = true
		}
		return nil
	})
	return err
}
