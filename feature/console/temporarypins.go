package console

import (
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file hides uploads from the content list while they wait for the answer to a prompt.

// The metadata key and value that mark the pin of an upload while it waits for the answer to a
// prompt.
const waitingKey, waitingValue = "upload", "awaited an answer"

// isTemporary reports whether a pin expires within an hour, like those made with temporaryPin.
func isTemporary(c *call, p clusterapi.Pin) bool {
	left := p.ExpireAt.Sub(c.clock.Now())
	return left > 0 && left <= time.Hour
}

// holdsOnlyUpload reports whether a pin seems to exist only for an upload: it is temporary, and the
// user sees only one claim on it.
func (ps pinStore) holdsOnlyUpload(c *call, p clusterapi.Pin) bool {
	if !isTemporary(c, p) {
		return false
	}
	claims, err := ps.Owners(consensus.WithStale(c.ctx), p.Cid)
	return err == nil && len(claims) == 1
}

// markWaiting adds metadata to an upload's temporary pin that marks it as waiting for a prompt's
// answer, unless the content was pinned before. If that change fails, the content list shows the
// pin until it expires.
func (ps pinStore) markWaiting(c *call, upload string) {
	content, err := parseCID(upload)
	if err != nil {
		return
	}
	if pin, _, err := ps.PinRevision(c.ctx, content); err == nil && ps.holdsOnlyUpload(c, pin) {
		_ = ps.repin(c, content, setLabel(waitingKey, waitingValue))
	}
}

// addWaiting extends a set with the CIDs of the uploads that wait for a prompt's answer.
func (ps pinStore) addWaiting(c *call, to map[clusterapi.Cid]bool) error {
	q := pinset.Query{MetaKey: waitingKey, MetaValue: waitingValue, Limit: maxScanned}
	_, err := ps.ScanPins(consensus.WithStale(c.ctx), q, func(p clusterapi.Pin) error {
		if p.Metadata[waitingKey] == waitingValue && ps.holdsOnlyUpload(c, p) {
			to[p.Cid] = true
		}
		return nil
	})
	return err
}
