package pinset

import (
	"context"
	"errors"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
)

// OwnerView is the pinset as an owner sees it: see Entry.SeenBy.
type OwnerView struct {
	*Store
	Owner string
	// Sees reports whether the owner may see a pin. If it rejects an entry without claims, which is
	// the operator's, then it must accept only pins with a claim whose Owner or Account is Owner.
	Sees func(Entry) bool
	Mask func(Entry) Entry // hides other owners' options; may be nil
	Now  time.Time         // claims that have expired by this time are ignored
}

var _ state.ReadOnly = OwnerView{}

// Get implements state.ReadOnly as Store does.
func (v OwnerView) Get(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	e, err := v.Entry(ctx, c)
	if err == nil && (!e.Pin.Defined() || !v.Sees(e)) {
		return clusterapi.Pin{}, state.ErrNotFound
	}
	return v.visiblePin(e), err
}

// Has implements state.ReadOnly.
func (v OwnerView) Has(ctx context.Context, c clusterapi.Cid) (bool, error) {
	_, err := v.Get(ctx, c)
	if errors.Is(err, state.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// List implements state.ReadOnly as Store does.
func (v OwnerView) List(ctx context.Context, out chan<- clusterapi.Pin) error {
	return v.list(ctx, &v, out)
}

// Scan selects pins as Store does, by the names, metadata and dates that the owner sees.
func (v OwnerView) Scan(ctx context.Context, q Query,
	f func(clusterapi.Pin) error) (next string, err error) {
	return v.scan(ctx, q, &v, f)
}

// fitsOwnerIndex reports whether the owner index has all the pins that the owner may see.
func (v OwnerView) fitsOwnerIndex() bool { return hasOwnerKeys(v.Owner) && !v.Sees(Entry{}) }

// visiblePin returns a pin as the owner sees it.
func (v OwnerView) visiblePin(e Entry) clusterapi.Pin {
	if v.Mask != nil {
		e = v.Mask(e)
	}
	return e.SeenBy(v.Owner, v.Now)
}

// hasOwnClaim reports whether the pin has several claims, including an unexpired claim of the
// view's owner. A scan then finds the pin under that claim's index keys, not under the pin's.
func (v OwnerView) hasOwnClaim(e Entry) bool {
	own := e.PinOf(v.Owner)
	return len(e.Claims) > 1 && own.Defined() && !own.ExpiredAt(v.Now)
}
