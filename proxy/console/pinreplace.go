package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/proxy/fault"
)

// replacePin puts an upload in the place of a pin, with the same name, labels and number of copies.
// If a published name leads to the pin, the upload is the next version of that name instead.
func (c *Console) replacePin(w http.ResponseWriter, r *http.Request) error {
	old, revision, err := c.pinOf(r.Context(), r)
	if err != nil {
		return err
	}
	names, err := c.namesOf(r, old.Cid)
	if err != nil {
		return err
	}
	for _, pl := range names {
		if n := pl.name; n.Current().Target() == "/ipfs/"+old.Cid.String() && n.Gone == nil &&
			mayManage(r, n.Account) {
			return c.uploadTo(w, r, pl, "/")
		}
	}
	form, err := readUpload(w, r)
	to := ""
	if err == nil {
		to, err = c.replace(r.Context(), old, revision, form)
	}
	if err != nil {
		return c.refusePinUpload(w, r, err)
	}
	return seeOther(w, r, to)
}

// refusePinUpload shows the page of the pin with the error of an upload.
func (c *Console) refusePinUpload(w http.ResponseWriter, r *http.Request, err error) error {
	stopUpload(w)
	return c.showPin(w, r, fault.Status(err), nil, err)
}

// replace adds an upload, removes the old pin, and returns the URL of the new one.
func (c *Console) replace(ctx context.Context, old api.Pin, revision uint64,
	form *upload) (to string, err error) {
	options, err := optionsLike(old)
	if err != nil {
		return "", err
	}
	next, err := c.addWhole(ctx, form, options)
	if err != nil {
		return "", err
	}
	if next.Cid == old.Cid.String() {
		return "", sameContent()
	}
	removed, err := c.o.Pins.BeginRemoval(ctx, "Earlier version of "+nameOr(old.Name, old.Cid), 1)
	if err == nil {
		err = c.o.Pins.Remove(ctx, removed, old.Cid, revision)
	}
	if err != nil {
		return "", fmt.Errorf("the upload is pinned as %s, but the old pin stays: %w", next.Cid, err)
	}
	return pinsRoot + "/" + next.Cid + "?done=replaced&undo=" + removed, nil
}

// optionsLike returns options for an add that creates a pin like an existing one.
func optionsLike(pin api.Pin) (url.Values, error) {
	o := pin.PinOptions
	o.PinUpdate, o.Origins = api.CidUndef, nil
	query, err := o.ToQuery()
	if err != nil {
		return nil, fmt.Errorf("copy the options of %s: %w", pin.Cid, err)
	}
	options, err := url.ParseQuery(query)
	for key, values := range formatOf(pin.Cid) {
		options[key] = values
	}
	return options, err
}

// formatOf returns options for an add that creates CIDs in the format of an existing one.
func formatOf(like api.Cid) url.Values {
	version := like.Cid.Version()
	return url.Values{"cid-version": {strconv.FormatUint(version, 10)},
		"raw-leaves": {strconv.FormatBool(version > 0)}}
}
