package console

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/proxy/fault"
)

// pinAPI reads and changes the pinset. peer.API implements it and documents the methods.
type pinAPI interface {
	pins.Scanner
	Now() time.Time
	PinRevision(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, uint64, error)
	RequestedCopies(ctx context.Context, c clusterapi.Cid) (low, high int, err error)
	StatusOf(ctx context.Context, pins []clusterapi.Pin, filter clusterapi.TrackerStatus) (
		[]*pinstatus.Status, error)
	Owners(ctx context.Context, c clusterapi.Cid) ([]pinset.Claim, error)
	MayUnpin(ctx context.Context, c clusterapi.Cid) error

	PinPath(ctx context.Context, w pins.Write, path string, o clusterapi.PinOptions) (clusterapi.Pin,
		error)
	Recover(ctx context.Context, c clusterapi.Cid) (clusterapi.GlobalPinInfo, error)
	RepinAt(ctx context.Context, c clusterapi.Cid, o clusterapi.PinOptions,
		revision uint64) (clusterapi.Pin, error)
	Graft(ctx context.Context, root cid.Cid, path string, child cid.Cid) (_ cid.Cid, release func(),
		err error)

	BeginRemoval(ctx context.Context, r pins.Removal) (id string, err error)
	Remove(ctx context.Context, removal string, c clusterapi.Cid, revision uint64) error
	Removals(ctx context.Context, limit int) ([]pins.Removal, error)
	UndoRemoval(ctx context.Context, id string) (pins.Removal, error)
}

// pinStore reads and changes single pins on behalf of the user. Its errors are meant for pages.
type pinStore struct {
	pinAPI
	kindOf func(pinset.Claim) pins.Kind
}

// findPin returns the pin of a CID. It tries both the CIDv0 and the CIDv1 form.
func (ps pinStore) findPin(c *call, named clusterapi.Cid) (pinWithRevision, error) {
	pin, revision, err := ps.PinRevision(c.ctx, named)
	if other, ok := parse.OtherCIDVersion(named.Cid); ok && errors.Is(err, clusterstate.ErrNotFound) {
		pin, revision, err = ps.PinRevision(c.ctx, clusterapi.NewCid(other))
	}
	return pinWithRevision{pin, revision}, notPinned(named, err)
}

// notPinned replaces state.ErrNotFound with an error that names the CID.
func notPinned(c clusterapi.Cid, err error) error {
	if errors.Is(err, clusterstate.ErrNotFound) {
		return fault.With(http.StatusNotFound, errors.New(c.String()+" is not pinned"))
	}
	return err
}

// withPin loads the pin named in the request path before it calls handle.
func (ps pinStore) withPin(handle func(*call, pinWithRevision) error) handler {
	return func(c *call) error {
		named, err := parseCID(c.r.PathValue("cid"))
		if err != nil {
			return err
		}
		pin, err := ps.findPin(c, named)
		if err != nil {
			return err
		}
		return handle(c, pin)
	}
}

// withPinForm parses a form about a pin. It calls handle if the pin still has the revision that the
// page showed.
func (ps pinStore) withPinForm(handle func(*call, pinWithRevision) error) handler {
	return withFormUpTo(maxPinForm, ps.withPin(func(c *call, pin pinWithRevision) error {
		shown, err := strconv.ParseUint(c.form.Get("revision"), 10, 64)
		if err != nil || shown == 0 {
			return badRequest("the form has no valid revision: %q", c.form.Get("revision"))
		}
		if shown != pin.Revision {
			return consensus.ErrConflict
		}
		return handle(c, pin)
	}))
}

// withRequestedCopies returns the pin with the number of copies as it was requested, where 0 means
// the cluster's default. If the caller saves the returned pin, it therefore still follows later
// changes of the default.
func (ps pinStore) withRequestedCopies(c *call, pin clusterapi.Pin) (clusterapi.Pin, error) {
	low, high, err := ps.RequestedCopies(c.ctx, pin.Cid)
	if err != nil {
		return clusterapi.Pin{}, notPinned(pin.Cid, err)
	}
	pin.ReplicationFactorMin = low
	pin.ReplicationFactorMax = high
	return pin, nil
}

// withStates returns a row with the status of each pin. Peers that do not reply within
// statusTimeout count as unreachable.
func (ps pinStore) withStates(ctx context.Context, pins []clusterapi.Pin) ([]*pinRow, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	found, err := ps.StatusOf(ctx, pins, clusterapi.TrackerStatusUndefined)
	if err != nil {
		return nil, err
	}
	listed := make([]*pinRow, len(found))
	for i, status := range found {
		listed[i] = &pinRow{Pin: pins[i], State: pinStateOf(status.Summary())}
	}
	return listed, nil
}

// repin changes the options of a pin. It retries if another user changes the pin at the same time.
func (ps pinStore) repin(c *call, cid clusterapi.Cid, change func(*clusterapi.PinOptions)) error {
	for try := 1; ; try++ {
		pin, revision, err := ps.PinRevision(c.ctx, cid)
		if err != nil {
			return notPinned(cid, err)
		}
		pin, err = ps.withRequestedCopies(c, pin)
		if err != nil {
			return err
		}
		o := pin.PinOptions
		o.PinUpdate = clusterapi.CidUndef
		change(&o)
		_, err = ps.RepinAt(c.ctx, cid, o, revision)
		if !errors.Is(err, consensus.ErrConflict) || try == maxAttempts {
			return ps.explainRefusal(c, cid, err)
		}
	}
}

// removePin removes a pin, unless it has changed since it was read. It returns the ID with which
// the user can undo the removal.
func (ps pinStore) removePin(c *call, pin pinWithRevision, title string) (undo string, err error) {
	undo, err = ps.BeginRemoval(c.ctx, pins.Removal{Title: title, Pins: 1})
	if err != nil {
		return "", err
	}
	err = ps.Remove(removalContext(c), undo, pin.Cid, pin.Revision)
	return undo, ps.explainRefusal(c, pin.Cid, err)
}
