package holdings

import (
	"bufio"
	"errors"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/pinstatus"
	"github.com/underlay/underlay/peer/reconcile"
)

// report is one member's answer to a survey. It is read in the order of the CIDs' bytes.
type report struct {
	id   peer.ID
	name string // the ID as text
	self api.PinInfoShort
	in   *bufio.Reader

	ahead surveyRecord // the latest record that was read
	whole bool         // the last record was read
	err   error        // why the report ended early
}

// of returns the member's status of a pin. Pins must be asked for in order.
func (r *report) of(pin api.Pin) (status api.PinInfoShort, fetched pinstatus.Progress) {
	key := pin.Cid.KeyString()
	for r.err == nil && !r.whole && r.ahead.key < key {
		if r.ahead, r.err = readSurveyRecord(r.in); r.err == nil && r.ahead.kind == surveyFailed {
			r.err = errors.New(r.ahead.Error)
		}
		r.whole = r.ahead.kind == surveyEnd
	}
	status = r.self
	switch calm := reconcile.Calm(pin, r.id); {
	case r.err != nil && calm != api.TrackerStatusRemote: // remote follows from the pinset alone
		status.Status, status.TS, status.Error = api.TrackerStatusClusterError, time.Now(), r.err.Error()
	case r.err == nil && r.ahead.key == key && r.ahead.kind == surveyDiffers:
		status.Status, status.TS = r.ahead.Status, r.ahead.TS
		status.AttemptCount, status.Error = r.ahead.AttemptCount, r.ahead.Error
		fetched = r.ahead.fetched
	default:
		status.Status, status.TS = calm, pin.Timestamp
		if status.TS.IsZero() {
			status.TS = time.Now()
		}
	}
	return status, fetched
}
