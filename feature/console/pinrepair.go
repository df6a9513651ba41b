package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/proxy/fault"
)

// recoverPin makes the peers retry a pin immediately.
func (pg *pinPages) recoverPin(c *call, pin pinWithRevision) error {
	return pg.retry(c, pin, "recovered")
}

// retry makes the peers retry a pin, and redirects to the pin's page with the success notice of the
// given action.
func (pg *pinPages) retry(c *call, pin pinWithRevision, action string) error {
	if _, err := pg.pins.Recover(c.ctx, pin.Cid); err != nil {
		return err
	}
	return c.redirectDone(pin.Path(), action)
}

// uploadMissing repairs a pin whose content no peer could fetch. It stores the content that the
// user uploads, and the other peers then fetch it from this peer.
func (pg *pinPages) uploadMissing(c *call, pin pinWithRevision) error {
	if err := storeMissing(c, pin.Cid); err != nil {
		return err
	}
	return pg.retry(c, pin, "mended")
}

// storeMissing stores an upload without pinning it. The upload is a file or folder that must have
// the wanted CID, or a CAR file.
func storeMissing(c *call, wanted clusterapi.Cid) error {
	name := c.upload.firstPath
	c.upload.onTopLevel = onlyOne()
	if strings.HasSuffix(name, ".car") {
		options := url.Values{"pin-roots": {"false"}, "allow-big-block": {"true"}}
		return c.streamToCommand("dag/import", options, nil)
	}
	options := cidFormatOptions(wanted)
	options.Set("pin", "false")
	var output []byte
	if err := c.streamToCommand("add", options, &output); err != nil {
		return err
	}
	lines := bytes.Split(bytes.TrimSpace(output), []byte("\n"))
	var root struct {
		Hash clusterapi.Cid `json:"Hash"`
	}
	if err := json.Unmarshal(lines[len(lines)-1], &root); err != nil {
		return fmt.Errorf("decode the CID of the upload: %w", err)
	}
	if !root.Hash.Equals(wanted) {
		return fault.Errorf(http.StatusConflict, "%s has other content: its CID is %s. If the "+
			"original was added with special options, upload it as a CAR file", name, root.Hash)
	}
	return nil
}

// addAddress adds the address of a node from which the peers can fetch the pin.
func (pg *pinPages) addAddress(c *call, pin pinWithRevision) error {
	text := c.field("address")
	address, err := clusterapi.NewMultiaddr(text)
	if err != nil || !strings.Contains(text, "/p2p/") {
		return badRequest("%q is not the address of an IPFS node. Use the form "+
			"/ip4/192.0.2.7/tcp/4001/p2p/12D3KooW...", text)
	}
	if err := pg.pins.repin(c, pin.Cid, func(o *clusterapi.PinOptions) {
		o.Origins = append(slices.Clip(o.Origins), address)
	}); err != nil {
		return err
	}
	return pg.retry(c, pin, "address")
}
