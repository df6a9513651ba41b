package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/proxy/fault"
)

// uploadMissing stores the content of a pin that no peer could fetch. The other peers then fetch it
// from this one.
func (c *Console) uploadMissing(w http.ResponseWriter, r *http.Request) error {
	form, err := readUpload(w, r)
	var pin api.Pin
	if err == nil {
		pin, _, err = c.pinOf(r.Context(), r)
	}
	if err == nil {
		err = c.storeMissing(r.Context(), form, pin.Cid)
	}
	if err == nil {
		_, err = c.o.Pins.Recover(r.Context(), pin.Cid)
	}
	if err != nil {
		return c.refusePinUpload(w, r, err)
	}
	return done(w, r, pinPath(pin.Cid), "mended")
}

// storeMissing stores an upload that must have this CID: a file, a folder, or a CAR file with it.
func (c *Console) storeMissing(ctx context.Context, form *upload, wanted api.Cid) error {
	form.onTop = onlyOne()
	name, _, err := form.nameOf(form.next)
	if err != nil {
		return err
	}
	if strings.HasSuffix(name, ".car") {
		_, err := c.feedCommand(ctx, "dag/import", url.Values{"pin-roots": {"false"}}, form)
		return err
	}
	options := formatOf(wanted)
	options.Set("pin", "false")
	output, err := c.feedCommand(ctx, "add", options, form)
	if err != nil {
		return err
	}
	lines := bytes.Split(bytes.TrimSpace(output), []byte("\n"))
	var root struct{ Hash api.Cid }
	if err := json.Unmarshal(lines[len(lines)-1], &root); err != nil {
		return fmt.Errorf("decode the CID of the upload: %w", err)
	}
	if !root.Hash.Equals(wanted) {
		return fault.With(http.StatusConflict, fmt.Errorf("%s has other content: its CID is %s. If the "+
			"original was added with special options, upload it as a CAR file", name, root.Hash))
	}
	return nil
}

// addAddress adds the address of a node from which the peers can fetch the pin.
func (c *Console) addAddress(w http.ResponseWriter, r *http.Request) error {
	pinned, err := api.DecodeCid(r.PathValue("cid"))
	if err != nil {
		return badRequest("%q is not a CID", r.PathValue("cid"))
	}
	text := strings.TrimSpace(r.PostForm.Get("address"))
	address, err := api.NewMultiaddr(text)
	if err != nil || !strings.Contains(text, "/p2p/") {
		err = badRequest("%q is not the address of an IPFS node. Use the form "+
			"/ip4/192.0.2.7/tcp/4001/p2p/12D3KooW...", text)
	}
	if err == nil {
		err = c.repin(r.Context(), pinned, func(o *api.PinOptions) {
			o.Origins = append(o.Origins[:len(o.Origins):len(o.Origins)], address)
		})
	}
	if err == nil {
		_, err = c.o.Pins.Recover(r.Context(), pinned)
	}
	if err != nil {
		return c.showPin(w, r, fault.Status(err), nil, err)
	}
	return done(w, r, pinPath(pinned), "address")
}
