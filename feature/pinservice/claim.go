package pinservice

import (
	"errors"
	"maps"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

func (r request) owner() string { return authz.ForRequest + r.id.String() }

func isRequest(c pinset.Claim) bool { return strings.HasPrefix(c.Owner, authz.ForRequest) }

// clusterPin returns the requested pin. That of an upload has neither name nor metadata, because
// many visitors may send the same file, and all claims on a CID are in one record.
func (r request) clusterPin() clusterapi.Pin {
	o := clusterapi.PinOptions{Mode: clusterapi.PinModeRecursive, Origins: slices.Clone(r.pin.Origins)}
	if !r.isUpload() {
		o.Name, o.Metadata = r.pin.Name, maps.Clone(r.pin.Meta)
	}
	return clusterapi.PinWithOpts(r.pin.Cid, o)
}

// cidDraft is the part of a change for one CID.
type cidDraft struct {
	pinset.Entry                    // after the change
	before           clusterapi.Pin // undefined if there was no pin
	hadRequests      bool           // the CID was requested before, so its holders are known
	created, removed []request
	successor        clusterapi.Cid // without other requests, the pin stays until this CID is held
	released         bool           // the pin no longer waits for a successor
	legacy           legacyCounts   // revision 0: none
}

func (d *draft) forCID(c clusterapi.Cid) (*cidDraft, error) {
	for _, known := range d.cids {
		if known.Cid.Equals(c) {
			return known, nil
		}
	}
	entry, err := d.pins.Entry(d.ctx, c)
	if err != nil {
		return nil, err
	}
	cd := &cidDraft{Entry: entry, before: entry.Pin, hadRequests: slices.ContainsFunc(entry.Claims,
		isRequest)}
	cd.legacy, err = d.readLegacy(c)
	if err != nil {
		return nil, err
	}
	d.cids = append(d.cids, cd)
	return cd, nil
}

// finish adds the pin operations and returns all operations.
func (d *draft) finish() ([]pinset.Op, error) {
	for _, cd := range d.cids {
		if err := d.finishCID(cd); err != nil {
			return nil, err
		}
	}
	return d.ops, nil
}

func (d *draft) finishCID(cd *cidDraft) error {
	marker, err := d.markers.Get(d.ctx, cd.Cid.String())
	if err != nil {
		return err
	}
	if len(cd.created) > 0 && len(marker.Value) > 0 { // the pin no longer waits for a successor
		if err := d.dropReplaced(cd); err != nil {
			return err
		}
	}
	if cd.legacy.revision != 0 || len(cd.created) > 0 && !cd.before.Defined() {
		if err := d.restoreClaims(cd); err != nil {
			return err
		}
	}
	for _, r := range cd.created {
		if err := d.claim(cd, r); err != nil {
			return err
		}
	}
	rest := cd.Without(func(c pinset.Claim) bool {
		return slices.ContainsFunc(cd.removed, func(r request) bool { return r.owner() == c.Owner })
	})
	requested := slices.ContainsFunc(rest.Claims, isRequest)
	switch {
	// The marker keeps this pin and its predecessors until the successor is held.
	case !requested && cd.successor.Defined():
		d.ops = append(d.ops, pinset.SetValueOp(markerKey(cd.Cid), []byte(cd.successor.String())))
	case !requested && marker.Revision != 0:
		cd.Entry = d.allocator.TrimHolders(d.ctx, d.write, rest)
		d.ops = append(d.ops, d.markers.Delete(marker))
	default:
		cd.Entry = d.allocator.TrimHolders(d.ctx, d.write, rest)
		if cd.released || len(cd.created) > 0 && !cd.knownToBeHeld() {
			d.ops = append(d.ops, pinset.SetValueOp(markerKey(cd.Cid), nil))
		}
	}
	if cd.before.Defined() || cd.Pin.Defined() {
		d.ops = append(d.ops, cd.Op())
	}
	return nil
}

// knownToBeHeld reports whether the change keeps the holders and the depth of the pin.
func (cd *cidDraft) knownToBeHeld() bool {
	return cd.hadRequests && cd.before.MaxDepth == cd.Pin.MaxDepth &&
		slices.Equal(cd.before.Allocations, cd.Pin.Allocations)
}

// claim adds the claim of a request. It belongs to the account of the request, and counts toward a
// quota only if that account is the payer.
func (d *draft) claim(cd *cidDraft, r request) (err error) {
	account := d.payer
	if r.account != account.Name {
		account = authz.Owner{Name: r.account}
	}
	pin := r.clusterPin()
	if d.receiver != "" { // it has the blocks
		pin.Allocations = append(pin.Allocations, d.receiver)
	}
	cd.Entry, err = d.allocator.Claim(d.ctx, d.write, cd.Entry, account.ClaimOf(r.owner()), pin)
	return err
}

// restoreClaims adds the missing claims of all requests for a CID. They are missing if the pin was
// removed through another API, or if release 0.1 made the requests. It also rewrites the
// records, so that deleting a request concurrently causes a conflict. A request that a quota has
// refused gets no claim.
func (d *draft) restoreClaims(cd *cidDraft) error {
	err := d.eachRecord(d.ctx, query{cids: []clusterapi.Cid{cd.Cid}}, perItem(func(r record) error {
		if refusal, err := d.refusals.Get(d.ctx, r.owner()); err != nil || refusal.Revision != 0 {
			return err
		}
		r, err := r.decodeRest()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(cd.removed, func(e request) bool { return e.id == r.id }) {
			if err := d.store(r.request, r.revision); err != nil {
				return err
			}
		}
		return d.claim(cd, r.request)
	}))
	if err != nil || cd.legacy.revision == 0 {
		return err
	}
	if cd.legacy.pinRevision == cd.Revision { // the service made the pin
		cd.Entry = cd.Without(func(c pinset.Claim) bool { return !isRequest(c) })
	}
	d.ops = append(d.ops, pinset.DelValueOp(legacyKey(cd.Cid)).IfRevision(cd.legacy.revision))
	return nil
}

// dropReplaced removes the claims of replaced requests, which were kept until the successor was
// held.
func (d *draft) dropReplaced(cd *cidDraft) error {
	cd.released = true
	for _, c := range cd.Claims {
		id, ok := parseRequestID(strings.TrimPrefix(c.Owner, authz.ForRequest))
		if !isRequest(c) || !ok {
			continue
		}
		switch _, err := d.find(d.ctx, id); {
		case errors.Is(err, errNoRequest):
			cd.removed = append(cd.removed, request{id: id})
		case err != nil:
			return err
		}
	}
	return nil
}
