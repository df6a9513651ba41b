package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/label"
	"github.com/underlay/underlay/proxy/fault"
)

// temporaryPin returns the options of an add whose pin only lasts until a name has the content.
func temporaryPin() url.Values {
	return url.Values{"expire-in": {"1h"}, "cid-version": {"1"}, "raw-leaves": {"true"}}
}

func sameContent() error {
	return fault.With(http.StatusConflict, errors.New("the new version has the same content"))
}

// addWhole stores an upload under one CID, and returns the request that publishes it. Several files
// need the field "wrap", and become a folder.
func (c *Console) addWhole(ctx context.Context, form *upload,
	options url.Values) (wire.NameRequest, error) {
	first, _, err := form.nameOf(form.next)
	if err != nil {
		return wire.NameRequest{}, err
	}
	top, _, isFolder := strings.Cut(first, "/")
	req, tops := wire.NameRequest{Title: top, Uploaded: true}, 0
	wrap := form.fields.Get("wrap") != ""
	options.Set("wrap-with-directory", strconv.FormatBool(wrap))
	if form.onTop = onlyOne(); wrap {
		form.onTop = func(string) error { tops++; return nil }
	} else if !isFolder && form.next.Header.Get("Content-Type") != emptyFolder {
		req.File, req.Title = top, titleOf(top)
	}
	err = c.feedAdder(ctx, form, options, func(o api.AddedOutput) {
		req.Cid = o.Cid.String() // the root comes last
	})
	if tops > 1 {
		req.Title = titleOf(top) + " and " + human.Plural(tops-1, "other")
	}
	return req, err
}

// titleOf returns the name of a file without its extension.
func titleOf(file string) string { return cmp.Or(strings.TrimSuffix(file, path.Ext(file)), file) }

// publishUpload gives an upload a new name.
func (c *Console) publishUpload(w http.ResponseWriter, r *http.Request) error {
	form, err := readUpload(w, r)
	var req wire.NameRequest
	if err == nil {
		first, _, _ := form.nameOf(form.next) // readUpload has checked it
		consensus.Describe(r.Context(), "uploaded %s to publish it", strings.Split(first, "/")[0])
		req, err = c.addWhole(r.Context(), form, temporaryPin())
	}
	if err != nil {
		stopUpload(w)
		return err
	}
	return c.createName(w, r, req)
}

// publishPin gives pinned content a new name. The pin stays.
func (c *Console) publishPin(w http.ResponseWriter, r *http.Request) error {
	pin, _, err := c.pinOf(r.Context(), r)
	if err != nil {
		return err
	}
	req := wire.NameRequest{Cid: pin.Cid.String(), Title: cmp.Or(pin.Name, "Unnamed")}
	if c.look(r.Context(), req.Cid)[req.Cid].Kind == "file" {
		req.File, req.Title = path.Base(req.Title), titleOf(req.Title)
	}
	return c.createName(w, r, req)
}

// createName publishes under a new name, and opens its page. It never replaces another name.
func (c *Console) createName(w http.ResponseWriter, r *http.Request, req wire.NameRequest) error {
	req.Over = wire.OverNothing
	return withFreeLabel(req.Title, func(label string) error {
		n, err := c.o.Names.Change(r.Context(), label, req)
		if err != nil {
			return err
		}
		return c.namePlace(n).changed(w, r, "/")
	})
}

// withFreeLabel calls try with labels for a title until one is not taken: price-list, price-list-2,
// and at last one with a random end.
func withFreeLabel(title string, try func(label string) error) error {
	const numbered, random = 9, 6
	stem := cmp.Or(label.Of(title), "shared")
	stem = label.Of(stem[:min(len(stem), label.Max-random-1)])
	for n, next := 1, stem; n <= numbered; n, next = n+1, fmt.Sprint(stem, "-", n+1) {
		err := try(next)
		if err == nil || fault.Status(err) >= http.StatusInternalServerError {
			return err
		}
	}
	return try(stem + "-" + strings.ToLower(rand.Text()[:random]))
}

// replaceName publishes an upload as the next version of a name, or as a preview.
func (c *Console) replaceName(ctx context.Context, n wire.Name, form *upload) error {
	req, err := c.addWhole(ctx, form, temporaryPin())
	if err != nil {
		return err
	}
	req.Title, req.Over, req.Preview = "", form.fields.Get("over"), form.fields.Has("preview")
	after, err := c.o.Names.Change(ctx, n.IPNS, req)
	if err == nil && !req.Preview && after.Current() == n.Current() {
		return sameContent()
	}
	return err
}
