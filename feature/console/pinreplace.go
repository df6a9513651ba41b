package console

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// errOldPinKept means that a replacement added the new pin but did not remove the old one.
var errOldPinKept = errors.New("the old pin was not removed")

// replacePin replaces a pin with an upload, and keeps its name, labels and number of copies. If a
// published name points to the pin, the upload becomes the next version of that name instead.
func replacePin(c *call, old pinned) error {
	names, err := c.namesOf(old.Cid)
	if err != nil {
		return err
	}
	for _, pl := range names {
		if n := pl.name; n.Current().Target() == "/ipfs/"+old.Cid.String() && n.Gone == nil &&
			c.mayManage(n.Account) {
			if _, err := replaceItem(c, pl, "/"); err != nil {
				return err
			}
			return c.changed(pl, "/")
		}
	}
	if err := c.checkEditable(old.Cid); err != nil {
		return err
	}
	asked, err := c.asAsked(old.Pin)
	if err != nil {
		return err
	}
	options, err := optionsLike(asked)
	if err == nil {
		err = c.upload.forOthers()
	}
	if err != nil {
		return err
	}
	next, err := c.addWhole(options)
	if err != nil {
		return err
	}
	if next.Cid == old.Cid.String() {
		return sameContent()
	}
	undo, err := c.removePin(old, "Earlier version of "+nameOr(old.Name, old.Cid))
	if err != nil {
		return fmt.Errorf("the upload is pinned as %s, but %w: %w", next.Cid, errOldPinKept, err)
	}
	return c.seeOther(c.withLeftOut(pinsRoot + "/" + next.Cid + "?done=replaced&undo=" + undo))
}

// optionsLike returns options for an add that creates a pin like an existing one.
func optionsLike(pin api.Pin) (url.Values, error) {
	o := pin.PinOptions
	o.PinUpdate = api.CidUndef
	o.Origins = nil
	query, err := o.ToQuery()
	if err != nil {
		return nil, fmt.Errorf("copy the options of %s: %w", pin.Cid, err)
	}
	options, err := url.ParseQuery(query)
	maps.Copy(options, formatOf(pin.Cid))
	return options, err
}

// formatOf returns options for an add that creates CIDs in the format of an existing one.
func formatOf(like api.Cid) url.Values {
	version := like.Cid.Version()
	return url.Values{"cid-version": {strconv.FormatUint(version, 10)},
		"raw-leaves": {strconv.FormatBool(version > 0)}}
}
