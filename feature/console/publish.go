package console

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

// publisher creates names and adds versions to them. It asks the user before it replaces a name or
// publishes a broken website.
type publisher struct {
	sites    Sites
	pins     pinStore
	uploader uploader
	buckets  *buckets.Store
}

func errSameContent() error {
	return fault.Errorf(http.StatusConflict, "the new version has the same content")
}

// errTakenDown returns the error that refuses a new version of a taken-down name. Publishing that
// version would put the name back online.
func errTakenDown() error {
	return fault.Errorf(http.StatusConflict, "it is taken down; bring it back first")
}

// publishUpload publishes an upload under a new name.
func (pub *publisher) publishUpload(c *call) error {
	req, err := pub.uploader.addPublic(c)
	if err != nil {
		return err
	}
	return pub.createName(c, req)
}

// publishOrPrompt publishes an upload under a new name. If a similar name exists, it returns a
// prompt that offers to replace that name.
func (pub *publisher) publishOrPrompt(c *call) error {
	req, err := pub.uploader.addPublic(c)
	if err != nil {
		return err
	}
	req.Title = cmp.Or(c.field("name"), req.Title)
	n, found, err := pub.similarName(c, req)
	switch {
	case err != nil:
		return err
	case found:
		return pub.offerToReplace(c, n, req)
	}
	return pub.createName(c, req)
}

// createName publishes under a new name, and opens its page. It never replaces another name.
func (pub *publisher) createName(c *call, req api.NameRequest) error {
	req.Over = api.OverNothing
	return withFreeLabel(req.Title, func(label string) error {
		n, err := pub.publishChecked(c, label, req, asNewName)
		if err != nil {
			return err
		}
		return redirectToName(c, namePath(n.IPNS))
	})
}

// withFreeLabel calls the callback try with labels derived from a title: price-list, price-list-2
// and so on, and finally one with a random suffix. It stops when try succeeds, or returns a prompt
// or a server error.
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
func (pub *publisher) replaceName(c *call, n api.Name) error {
	if n.Gone != nil {
		return errTakenDown()
	}
	req, err := pub.uploader.addTemporary(c)
	if err != nil {
		return err
	}
	req.Over = c.form.Get("over")
	req.Preview = c.form.Has("preview")
	return pub.addVersion(c, n, req)
}

// addVersion publishes stored content under an existing name, which keeps its title.
func (pub *publisher) addVersion(c *call, n api.Name, req api.NameRequest) error {
	if n.Gone != nil {
		return errTakenDown()
	}
	req.Title = ""
	after, err := pub.publishChecked(c, n.IPNS, req, asVersion)
	if err == nil && !req.Preview && after.Current() == n.Current() {
		return errSameContent()
	}
	return err
}

// bucketOf returns the bucket whose website is the given name, or "" if the user sees no such
// bucket.
func (pub *publisher) bucketOf(c *call, n api.Name) string {
	if pub.buckets == nil {
		return ""
	}
	// On an error, the name counts as belonging to no bucket.
	all, _ := pub.buckets.List(c.ctx)
	for _, b := range all {
		if b.ToAPI().Website == n.IPNS {
			return b.Name
		}
	}
	return ""
}
