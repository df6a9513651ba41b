package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

// This file prompts the user before an upload replaces a name, or publishes a broken website. A
// temporary pin holds the upload meanwhile, so the form with the answer sends only the CID.

// publishRoot receives the answers to the prompts about publishing.
const publishRoot = Root + "publish"

// The answers to a prompt about publishing. The template adds the button for cancelAnswer.
const asNewName, asVersion, cancelAnswer = "new", "replace", "cancel"

// blockingWarnings checks a change of a name without applying it. It returns only the warnings
// about a broken website, which the user must confirm before publishing.
func (pub *publisher) blockingWarnings(c *call, address string,
	req api.NameRequest) ([]api.Warning, error) {
	warnings, err := pub.sites.Check(c.ctx, address, req)
	if err != nil && fault.Status(err) == http.StatusServiceUnavailable {
		return []api.Warning{{Text: err.Error(), Breaks: true}}, nil
	}
	return slices.DeleteFunc(warnings, func(w api.Warning) bool { return !w.Breaks }), err
}

// publishChecked publishes content at an address. If the website would be broken, it returns a
// prompt instead, unless the user has already confirmed. The argument do is the form value of the
// prompt's button "Publish anyway".
func (pub *publisher) publishChecked(c *call, address string, req api.NameRequest,
	do string) (api.Name, error) {
	req.Force = c.form.Get("checked") == do
	if !req.Force {
		warnings, err := pub.blockingWarnings(c, address, req)
		if err != nil {
			return api.Name{}, err
		}
		if len(warnings) > 0 {
			q := pub.promptFor(c, address, req, do)
			q.Title, q.Text = "This website may not work", "Nothing is published yet."
			q.Warnings, q.Answers = warnings, []promptButton{{do, "Publish anyway", false}}
			return api.Name{}, q
		}
	}
	return pub.sites.Change(c.ctx, address, req)
}

// promptFor returns a prompt whose hidden fields carry the publish request req. The argument
// checked is the form value of one of the prompt's buttons. That button publishes without checking
// the website for warnings again.
func (pub *publisher) promptFor(c *call, address string, req api.NameRequest,
	checked string) *prompt {
	fields := url.Values{"name": {address}, "cid": {req.Cid}, "file": {req.File},
		"title": {req.Title}, "over": {req.Over}, "checked": {checked}, omittedField: omittedNames(c)}
	if req.Uploaded {
		fields.Set("uploaded", "1")
		pub.pins.markWaiting(c, req.Cid)
	}
	if req.Preview {
		fields.Set("preview", "1")
	}
	return &prompt{Action: publishRoot, Fields: fields}
}

// similarName finds an existing name whose label, title or file name matches an upload, and which
// the user may replace. It prefers the user's own names, and then a matching label.
func (pub *publisher) similarName(c *call,
	req api.NameRequest) (_ api.Name, found bool, _ error) {
	all, err := pub.sites.List(c.ctx)
	label := parse.Label(req.Title)
	all = slices.DeleteFunc(all, func(n api.Name) bool {
		file := n.Current().File
		return n.Plain || (file == "") != (req.File == "") ||
			n.Label != label && fold(n.Title) != fold(req.Title) && (file == "" || file != req.File) ||
			!pub.mayReplace(c, n)
	})
	if len(all) == 0 {
		return api.Name{}, false, err
	}
	if slices.ContainsFunc(all, func(n api.Name) bool { return owns(c, n) }) {
		all = slices.DeleteFunc(all, func(n api.Name) bool { return !owns(c, n) })
	}
	return all[max(0, slices.IndexFunc(all, func(n api.Name) bool { return n.Label == label }))],
		true, err
}

// mayReplace reports whether the user may add a version to a name. The website of a bucket gets its
// versions only from that bucket.
func (pub *publisher) mayReplace(c *call, n api.Name) bool {
	return mayEdit(c, n) && pub.bucketOf(c, n) == ""
}

// offerToReplace returns the prompt that asks whether an upload is the next version of a name.
func (pub *publisher) offerToReplace(c *call, n api.Name, req api.NameRequest) error {
	current := n.Current()
	req.Over = cmp.Or(current.Cid, current.Path, api.OverNothing)
	q := pub.promptFor(c, n.IPNS, req, asVersion)
	q.Title = "“" + human.Visible(n.Called()) + "” is already published"
	replace := promptButton{asVersion, "Replace", true}
	if !owns(c, n) {
		owner := human.Visible(c.Who(n.Account))
		q.Title += ", and belongs to " + owner
		replace = promptButton{asVersion, "Replace " + owner + "’s", false}
	}
	q.Link = &anchor{Path: namePath(n.IPNS), Title: c.addressOf(n)}
	q.Answers = []promptButton{{asNewName, "Keep both", !owns(c, n)}}
	if current.Cid == req.Cid {
		q.Text = "It has the same content as your upload."
		return q
	}
	req.Title = ""
	var err error
	if q.Warnings, err = pub.blockingWarnings(c, n.IPNS, req); err != nil {
		return err
	}
	q.Text = "It was last changed " + human.Ago(current.At, c.clock.Now()) + ". If you replace " +
		"it, its link stays the same, and you can restore the earlier version."
	if req.Over == api.OverNothing {
		q.Text = "It has only previews. If you replace it, your upload goes live at its link."
	}
	if len(q.Warnings) > 0 {
		replace, q.Answers[0].Main = promptButton{asVersion, replace.Title + " anyway", false}, false
	}
	q.Answers = slices.Insert(q.Answers, 0, replace)
	return q
}

// handlePromptAnswer publishes or discards an upload, as the user has answered the prompt.
func (pub *publisher) handlePromptAnswer(c *call) error {
	req := api.NameRequest{Cid: c.form.Get("cid"), File: c.form.Get("file"),
		Title: c.form.Get("title"), Over: c.form.Get("over"), Uploaded: c.form.Has("uploaded"),
		Preview: c.form.Has("preview")}
	content, err := parseCID(req.Cid)
	if err != nil {
		return err
	}
	do := c.form.Get("do")
	pin, _, err := pub.pins.PinRevision(c.ctx, content)
	switch {
	case do == cancelAnswer:
		if req.Uploaded && isTemporary(c, pin) {
			// If the unpin fails, the temporary pin expires by itself.
			_ = c.callAPI(http.MethodDelete, "/pins/"+req.Cid+"/claims/own", nil, nil)
		}
		return c.redirectDone(pinsRoot, "cancelled")
	case err != nil && fault.Status(notPinned(content, err)) == http.StatusNotFound:
		return fault.Errorf(http.StatusConflict, "the upload has expired; add it again")
	case err != nil:
		return err
	case do == asNewName:
		return pub.createName(c, req)
	case do != asVersion:
		return badRequest("unknown answer %q", do)
	}
	n, err := pub.sites.Get(c.ctx, c.form.Get("name"))
	if err == nil {
		err = pub.addVersion(c, n, req)
	}
	if err != nil {
		return err
	}
	return redirectToName(c, namePath(n.IPNS))
}
