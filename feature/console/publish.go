package console

import (
	"cmp"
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
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

// temporaryPin returns add options for a pin that only has to last until a name holds the content.
func temporaryPin() url.Values {
	return url.Values{"expire-in": {"1h"}, "cid-version": {"1"}, "raw-leaves": {"true"}}
}

func sameContent() error {
	return fault.Errorf(http.StatusConflict, "the new version has the same content")
}

// takenDown refuses a new version, which would bring the name back.
func takenDown() error {
	return fault.Errorf(http.StatusConflict, "it is taken down; bring it back first")
}

// addWhole stores an upload under one CID, and returns the request that publishes it. Several files
// need the field "wrap", and become a folder.
func (c *call) addWhole(options url.Values) (wire.NameRequest, error) {
	form := c.upload
	top, _, _ := strings.Cut(form.first, "/")
	req := wire.NameRequest{Title: top, Uploaded: true}
	var tops []string
	options.Set("wrap-with-directory", strconv.FormatBool(form.several))
	form.onTop = onlyOne()
	if form.several {
		form.onTop = func(top string) error { tops = append(tops, top); return nil }
	} else if c.isOneFile() {
		req.File = top
		req.Title = titleOf(top)
	}
	err := c.feedAdder(options, func(o api.AddedOutput) {
		req.Cid = o.Cid.String() // the root comes last
	})
	if len(tops) > 0 {
		req.Title = titleOf(tops[0])
	}
	if len(tops) > 1 {
		req.Title += " and " + human.Plural(len(tops)-1, "other")
	}
	return req, err
}

// addTemporary is addWhole under a temporary pin. If the user has pinned the same content, that pin
// keeps its options and does not expire.
func (c *call) addTemporary() (wire.NameRequest, error) {
	adding := *c
	adding.ctx = consensus.WithAdd(c.ctx)
	return adding.addWhole(temporaryPin())
}

// isOneFile reports whether the upload is a single file.
func (c *call) isOneFile() bool {
	return !c.upload.several && !strings.Contains(c.upload.first, "/") &&
		!isEmptyFolder(c.upload.next)
}

// titleOf returns the name of a file without its extension.
func titleOf(file string) string { return cmp.Or(strings.TrimSuffix(file, path.Ext(file)), file) }

// publishUpload publishes an upload under a new name.
func publishUpload(c *call) error {
	req, err := c.addPublic()
	if err != nil {
		return err
	}
	return c.createName(req)
}

// publishOrAsk is publishUpload, but offers to replace a name with the same title.
func publishOrAsk(c *call) error {
	req, err := c.addPublic()
	if err != nil {
		return err
	}
	req.Title = cmp.Or(c.field("name"), req.Title)
	n, found, err := c.namesake(req)
	switch {
	case err != nil:
		return err
	case found:
		return c.offerToReplace(n, req)
	}
	return c.createName(req)
}

// addPublic stores an upload for a new name, without its hidden files.
func (c *call) addPublic() (wire.NameRequest, error) {
	if err := c.upload.forOthers(); err != nil {
		return wire.NameRequest{}, err
	}
	consensus.Describe(c.ctx, "uploaded %s to publish it", strings.Split(c.upload.first, "/")[0])
	return c.addTemporary()
}

// publishPin publishes pinned content under a new name. The pin is kept.
func publishPin(c *call, pin pinned) error {
	req := wire.NameRequest{Cid: pin.Cid.String(), Title: pin.Title()}
	if c.describe(c.ctx, req.Cid)[req.Cid].Kind == "file" {
		req.File = path.Base(req.Title)
		req.Title = titleOf(req.Title)
	}
	return c.createName(req)
}

// createName publishes under a new name, and opens its page. It never replaces another name.
func (c *call) createName(req wire.NameRequest) error {
	req.Over = wire.OverNothing
	return withFreeLabel(req.Title, func(label string) error {
		n, err := c.goLive(label, req, asNewName)
		if err != nil {
			return err
		}
		return c.changed(c.namePlace(n), "/")
	})
}

// withFreeLabel calls try with labels for a title until one is not taken: price-list, price-list-2,
// and finally one with a random suffix.
func withFreeLabel(title string, try func(label string) error) error {
	const numbered, random = 9, 6
	stem := cmp.Or(parse.Label(title), "shared")
	stem = parse.Label(stem[:min(len(stem), parse.MaxLabel-random-1)])
	for n, next := 1, stem; n <= numbered; n, next = n+1, fmt.Sprint(stem, "-", n+1) {
		err := try(next)
		if _, asks := errors.AsType[*prompt](err); err == nil || asks ||
			fault.Status(err) >= http.StatusInternalServerError {
			return err
		}
	}
	return try(stem + "-" + strings.ToLower(rand.Text()[:random]))
}

// replaceName publishes an upload as the next version of a name, or as a preview.
func (c *call) replaceName(n wire.Name) error {
	if n.Gone != nil {
		return takenDown()
	}
	req, err := c.addTemporary()
	if err != nil {
		return err
	}
	req.Over = c.form.Get("over")
	req.Preview = c.form.Has("preview")
	return c.addVersion(n, req)
}

// addVersion publishes stored content under an existing name, which keeps its title.
func (c *call) addVersion(n wire.Name, req wire.NameRequest) error {
	if n.Gone != nil {
		return takenDown()
	}
	req.Title = ""
	after, err := c.goLive(n.IPNS, req, asVersion)
	if err == nil && !req.Preview && after.Current() == n.Current() {
		return sameContent()
	}
	return err
}
