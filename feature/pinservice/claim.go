package pinservice

import (
	"errors"
	"maps"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
)

func (r request) owner() string { return consensus.ForRequest + r.id.String() }

func isRequest(c pinset.Claim) bool { return strings.HasPrefix(c.Owner, consensus.ForRequest) }

// wanted returns the requested pin.
func (r request) wanted() clusterapi.Pin {
	return clusterapi.PinWithOpts(r.pin.Cid, clusterapi.PinOptions{
		Name: r.pin.Name, Mode: clusterapi.PinModeRecursive, Origins: slices.Clone(r.pin.Origins),
		Metadata: maps.Clone(r.pin.Meta),
	})
}

// cidDraft is the part of a change for one CID.
type cidDraft struct {
	pinset.Entry                // after the change
	before       clusterapi.Pin // undefined if there was no pin
	held         bool           // it has earlier requests, so the holders are known
	made, ended  []request
	successor    clusterapi.Cid // without other requests, the pin stays until this CID is held
	swept        bool           // it no longer waits for a successor
	earlier      earlierCounts  // revision 0: none
}

// on returns the draft for a CID.
func (d *draft) on(c clusterapi.Cid) (*cidDraft, error) {
	for _, known := range d.cids {
		if known.Cid.Equals(c) {
			return known, nil
		}
	}
	entry, err := d.pins.Entry(d.ctx, c)
	if err != nil {
		return nil, err
	}
	on := &cidDraft{Entry: entry, before: entry.Pin, held: slices.ContainsFunc(entry.Claims,
		isRequest)}
	on.earlier, err = d.readEarlier(c)
	if err != nil {
		return nil, err
	}
	d.cids = append(d.cids, on)
	return on, nil
}

// finish adds the pin operations and returns all operations.
func (d *draft) finish() ([]pinset.Op, error) {
	for _, on := range d.cids {
		if err := d.finishOn(on); err != nil {
			return nil, err
		}
	}
	return d.ops, nil
}

func (d *draft) finishOn(on *cidDraft) error {
	waits, err := d.notes.Get(d.ctx, on.Cid.String())
	if err != nil {
		return err
	}
	if len(on.made) > 0 && len(waits.Value) > 0 { // the pin no longer waits for a successor
		if err := d.sweep(on); err != nil {
			return err
		}
	}
	if on.earlier.revision != 0 || len(on.made) > 0 && !on.before.Defined() {
		if err := d.restore(on); err != nil {
			return err
		}
	}
	for _, r := range on.made {
		if err := d.claim(on, r); err != nil {
			return err
		}
	}
	rest := on.Without(func(c pinset.Claim) bool {
		return slices.ContainsFunc(on.ended, func(r request) bool { return r.owner() == c.Owner })
	})
	requested := slices.ContainsFunc(rest.Claims, isRequest)
	switch {
	// The note keeps this pin and its predecessors until the successor is held.
	case !requested && on.successor.Defined():
		d.ops = append(d.ops, pinset.SetValueOp(waitKey(on.Cid), []byte(on.successor.String())))
	case !requested && waits.Revision != 0:
		on.Entry = d.allocator.TrimHolders(d.ctx, pins.Write{}, rest)
		d.ops = append(d.ops, d.notes.Delete(waits))
	default:
		on.Entry = d.allocator.TrimHolders(d.ctx, pins.Write{}, rest)
		if on.swept || len(on.made) > 0 && !on.knownToBeHeld() {
			d.ops = append(d.ops, pinset.SetValueOp(waitKey(on.Cid), nil))
		}
	}
	if on.before.Defined() || on.Pin.Defined() {
		d.ops = append(d.ops, on.Op())
	}
	return nil
}

// knownToBeHeld reports whether the change keeps the holders and the depth of the pin.
func (on *cidDraft) knownToBeHeld() bool {
	return on.held && on.before.MaxDepth == on.Pin.MaxDepth && slices.Equal(on.before.Allocations,
		on.Pin.Allocations)
}

// claim adds the claim of a request. It belongs to the account of the request, and counts toward a
// quota only if that account is the payer.
func (d *draft) claim(on *cidDraft, r request) (err error) {
	account := d.payer
	if r.account != account.Name {
		account = consensus.Owner{Name: r.account}
	}
	on.Entry, err = d.allocator.Claim(d.ctx, pins.Write{}, on.Entry, account.ClaimOf(r.owner()),
		r.wanted())
	return err
}

// restore adds the missing claims of all requests for a CID. They are missing if the pin was
// removed through another API, or if release 0.1 made the requests. It also rewrites the
// records, so that deleting a request concurrently causes a conflict. A request that a quota has
// refused gets no claim.
func (d *draft) restore(on *cidDraft) error {
	err := d.eachRecord(d.ctx, query{cids: []clusterapi.Cid{on.Cid}}, each(func(r record) error {
		if refusal, err := d.refused.Get(d.ctx, r.owner()); err != nil || refusal.Revision != 0 {
			return err
		}
		r, err := r.whole()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(on.ended, func(e request) bool { return e.id == r.id }) {
			if err := d.store(r.request, r.revision); err != nil {
				return err
			}
		}
		return d.claim(on, r.request)
	}))
	if err != nil || on.earlier.revision == 0 {
		return err
	}
	if on.earlier.made == on.Revision { // the service made the pin
		on.Entry = on.Without(func(c pinset.Claim) bool { return !isRequest(c) })
	}
	d.ops = append(d.ops, pinset.DelValueOp(earlierKey(on.Cid)).IfRevision(on.earlier.revision))
	return nil
}

// sweep removes the claims of replaced requests, which were kept until the successor was held.
func (d *draft) sweep(on *cidDraft) error {
	on.swept = true
	for _, c := range on.Claims {
		id, ok := parseRequestID(strings.TrimPrefix(c.Owner, consensus.ForRequest))
		if !isRequest(c) || !ok {
			continue
		}
		switch _, err := d.find(d.ctx, id); {
		case errors.Is(err, errNoRequest):
			on.ended = append(on.ended, request{id: id})
		case err != nil:
			return err
		}
	}
	return nil
}
