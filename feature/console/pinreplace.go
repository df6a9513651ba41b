package console

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// errOldPinKept means that a replacement added the new pin but did not remove the old one.
var errOldPinKept = errors.New("the old pin was not removed")

// replacePin replaces a pin with an upload, and keeps its name, labels and number of copies. If a
// published name points to the pin, the upload becomes the next version of that name instead.
func (pg *pinPages) replacePin(c *call, old pinWithRevision) error {
	names, err := pg.trees.namesOf(c, old.Cid)
	if err != nil {
		return err
	}
	for _, pl := range names {
		if n := pl.name; n.Current().Target() == "/ipfs/"+old.Cid.String() && n.Gone == nil &&
			mayManage(c, *n) {
			if _, err := replaceItem(c, pl, "/"); err != nil {
				return err
			}
			return redirectAfterChange(c, pl, "/")
		}
	}
	if err := pg.pins.checkEditable(c, old.Cid); err != nil {
		return err
	}
	if err := pg.pins.MayUnpin(c.ctx, old.Cid); err != nil { // refuses before the upload
		return pg.pins.explainRefusal(c, old.Cid, err)
	}
	asked, err := pg.pins.withRequestedCopies(c, old.Pin)
	if err != nil {
		return err
	}
	options, err := optionsLike(asked)
	if err == nil {
		err = c.upload.excludeHiddenFiles()
	}
	if err != nil {
		return err
	}
	next, err := pg.uploader.addAsOneRoot(c, options, replaceOptions)
	if err != nil {
		return err
	}
	if next.Cid == old.Cid.String() {
		return errSameContent()
	}
	undo, err := pg.pins.removePin(c, old, "Earlier version of "+nameOr(old.Name, old.Cid))
	if err != nil {
		return fmt.Errorf("the upload is pinned as %s, but %w: %w", next.Cid, errOldPinKept, err)
	}
	return c.seeOther(withOmitted(c, pinsRoot+"/"+next.Cid+"?done=replaced&undo="+undo))
}

// optionsLike returns the options with which an upload gets the same pin options and CID format as
// the given pin.
func optionsLike(pin clusterapi.Pin) (url.Values, error) {
	o := pin.PinOptions
	o.PinUpdate = clusterapi.CidUndef
	o.Origins = nil
	query, err := o.ToQuery()
	if err != nil {
		return nil, fmt.Errorf("copy the options of %s: %w", pin.Cid, err)
	}
	options, err := url.ParseQuery(query)
	maps.Copy(options, cidFormatOptions(pin.Cid))
	return options, err
}

// cidFormatOptions returns the options with which an upload gets CIDs in the format of the given
// CID.
func cidFormatOptions(like clusterapi.Cid) url.Values {
	version := like.Cid.Version()
	return url.Values{"cid-version": {strconv.FormatUint(version, 10)},
		"raw-leaves": {strconv.FormatBool(version > 0)}}
}
