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

// account is one member's answer to a survey. It is read in the order of the CIDs' bytes.
type account struct {
	id   peer.ID
	name string // the ID as text
	self api.PinInfoShort
	in   *bufio.Reader

	ahead surveyRecord // the latest record that was read
	whole bool         // the last record was read
	err   error        // why the account ended early
}

// of returns the member's status of a pin. Pins must be asked for in order.
func (a *account) of(pin api.Pin) (status api.PinInfoShort, fetched pinstatus.Progress) {
	key := pin.Cid.KeyString()
	for a.err == nil && !a.whole && a.ahead.key < key {
		if a.ahead, a.err = readSurveyRecord(a.in); a.err == nil && a.ahead.kind == surveyFailed {
			a.err = errors.New(a.ahead.Error)
		}
		a.whole = a.ahead.kind == surveyEnd
	}
	status = a.self
	switch calm := reconcile.Calm(pin, a.id); {
	case a.err != nil && calm != api.TrackerStatusRemote: // remote follows from the pinset alone
		status.Status, status.TS, status.Error = api.TrackerStatusClusterError, time.Now(), a.err.Error()
	case a.err == nil && a.ahead.key == key && a.ahead.kind == surveyDiffers:
		status.Status, status.TS = a.ahead.Status, a.ahead.TS
		status.AttemptCount, status.Error = a.ahead.AttemptCount, a.ahead.Error
		fetched = a.ahead.fetched
	default:
		status.Status, status.TS = calm, pin.Timestamp
		if status.TS.IsZero() {
			status.TS = time.Now()
		}
	}
	return status, fetched
}
