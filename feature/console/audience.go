package console

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// This file defines the audiences that the page Add offers under "Who may see it?".

const (
	addRoot = Root + "add"
	// uploadRoot receives the uploads of the page Add.
	uploadRoot = Root + "upload"
)

// The audiences, as values of the form field "who".
const (
	forAnybody = "anybody" // the upload becomes a published name
	forLink    = "link"    // the upload becomes a private object with a share link
	forMe      = "me"      // the upload becomes a private object
	forCID     = "cid"     // the upload becomes a pin
)

// audience is one choice of who may see an upload.
type audience struct {
	Value, Icon, Title, Text string
	Verb                     string // the text of the submit button
}

// isTenant reports whether the user sees only their own resources. It is false on pages that need
// no sign-in, whose requests have no owner.
func (c *call) isTenant() bool {
	return authz.CheckOwner(c.ctx) == nil && authz.OwnerOf(c.ctx).Tenant
}

// audiences returns the audiences that the user may choose. The first one is the default.
func audiences(c *call) (all []audience) {
	const both = access.Add | access.Pin
	canChoose := c.can(uploadRoot, both)
	if canChoose && !c.isTenant() && c.can(namesRoot, both) {
		all = append(all, audience{forAnybody, "website", "Anybody",
			"At a readable link that stays the same. Earlier versions are kept.",
			"Publish"})
	}
	if canChoose && c.hasBuckets && c.can(bucketsRoot, both) {
		all = append(all, audience{forLink, "link", "People with the link",
			"Stored encrypted. The link expires, and you can revoke it.", "Create link"})
		if !isAnonymous(c) {
			all = append(all, audience{forMe, "lock", "Only me",
				"Stored encrypted. Administrators can open it too.", "Store"})
		}
	}
	if !c.isTenant() && c.can(addRoot, access.Add) {
		all = append(all, audience{forCID, "content", "Anybody who learns its CID",
			"A plain IPFS pin without versions. Its link changes with the content.", "Pin"})
	}
	return all
}

// audienceOf looks up an audience by its form value, and fails unless the user may choose it. An
// empty value is an error, because a mistake must not publish anything.
func audienceOf(c *call, who string) (audience, error) {
	all := audiences(c)
	if i := slices.IndexFunc(all, func(a audience) bool { return a.Value == who }); i >= 0 {
		return all[i], nil
	}
	if who == forMe && isAnonymous(c) {
		return audience{}, errNeedsSignIn()
	}
	if slices.Contains([]string{forAnybody, forLink, forMe, forCID}, who) {
		return audience{}, fault.Errorf(http.StatusForbidden,
			"you may not add content for %q; choose another answer", who)
	}
	return audience{}, badRequest("choose who may see it")
}

// errNeedsSignIn refuses private files in a console whose users all share one account.
func errNeedsSignIn() error {
	return fault.Errorf(http.StatusForbidden, "this console has no sign-in, so all its users could "+
		"open your private files; create a user on the page Admin first")
}

// storeFor stores an upload for the audience in the form field "who".
func (pg *addPages) storeFor(c *call) error {
	a, err := audienceOf(c, c.form.Get("who"))
	if err != nil {
		return err
	}
	if a.Value != forCID {
		if c.field("project")+c.field("expires") != "" || cmp.Or(c.field("copies"), "0") != "0" ||
			cmp.Or(c.field("version"), "1") != "1" {
			return badRequest("only a plain pin has a project, copies, an expiry and a CID version; " +
				"reset these options")
		}
	}
	if c.field("name") != "" && (a.Value == forLink || a.Value == forMe) {
		return badRequest("private files keep their own names; leave the name empty")
	}
	switch a.Value {
	case forAnybody:
		return pg.publisher.publishOrPrompt(c)
	case forLink:
		return pg.private.shareUpload(c)
	case forMe:
		return pg.private.storeUpload(c)
	}
	return pg.add(c)
}

// onlyFor wraps a handler that serves only one audience. It refuses forms that ask for a different
// audience.
func onlyFor(who string, handle handler) handler {
	return func(c *call) error {
		if asked := c.form.Get("who"); asked != "" && asked != who {
			return badRequest("this address cannot add content for %q; send it to %s", asked, uploadRoot)
		}
		return handle(c)
	}
}
