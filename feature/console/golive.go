package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

// This file asks before an upload replaces a name, or goes live as a broken website. Its temporary
// pin holds the upload meanwhile, so the answer only sends the CID.

// publishRoot takes the answers.
const publishRoot = Root + "publish"

// The answers. The template adds the one that cancels.
const asNewName, asVersion, cancelAnswer = "new", "replace", "cancel"

// breaking returns the warnings that the user must confirm before a request is sent to a name.
func (c *call) breaking(address string, req wire.NameRequest) ([]wire.Warning, error) {
	warnings, err := c.o.Sites.Check(c.ctx, address, req)
	if err != nil && fault.Status(err) == http.StatusServiceUnavailable {
		return []wire.Warning{{Text: err.Error(), Breaks: true}}, nil
	}
	return slices.DeleteFunc(warnings, func(w wire.Warning) bool { return !w.Breaks }), err
}

// goLive publishes content at an address. It returns a question instead if that would break the
// website, unless the user has confirmed it. do is the answer that repeats the request.
func (c *call) goLive(address string, req wire.NameRequest, do string) (wire.Name, error) {
	if c.form.Get("checked") != do {
		warnings, err := c.breaking(address, req)
		if err != nil {
			return wire.Name{}, err
		}
		if len(warnings) > 0 {
			q := c.questionFor(address, req, do)
			q.Title, q.Text = "This website may not work", "Nothing is published yet."
			q.Warnings, q.Answers = warnings, []reply{{do, "Publish anyway", false}}
			return wire.Name{}, q
		}
	}
	return c.o.Sites.Change(c.ctx, address, req)
}

// questionFor returns a question whose form has a request. checked is the answer whose warnings it
// shows.
func (c *call) questionFor(address string, req wire.NameRequest, checked string) *prompt {
	fields := url.Values{"name": {address}, "cid": {req.Cid}, "file": {req.File},
		"title": {req.Title}, "over": {req.Over}, "checked": {checked}, leftOutField: c.leftOut()}
	if req.Uploaded {
		fields.Set("uploaded", "1")
		c.markWaiting(req.Cid)
	}
	if req.Preview {
		fields.Set("preview", "1")
	}
	return &prompt{Action: publishRoot, Fields: fields}
}

// namesake returns the name that an upload seems to be a new version of, if the user may change it.
// The user's own names come first, and then the one with the label of the upload.
func (c *call) namesake(req wire.NameRequest) (_ wire.Name, found bool, _ error) {
	all, err := c.o.Sites.List(c.ctx)
	label := parse.Label(req.Title)
	all = slices.DeleteFunc(all, func(n wire.Name) bool {
		file := n.Current().File
		return n.Plain || (file == "") != (req.File == "") ||
			n.Label != label && fold(n.Title) != fold(req.Title) && (file == "" || file != req.File) ||
			!c.mayReplace(n)
	})
	if len(all) == 0 {
		return wire.Name{}, false, err
	}
	if slices.ContainsFunc(all, c.owns) {
		all = slices.DeleteFunc(all, func(n wire.Name) bool { return !c.owns(n) })
	}
	return all[max(0, slices.IndexFunc(all, func(n wire.Name) bool { return n.Label == label }))],
		true, err
}

// mayReplace reports whether the user may publish a version of a name that no bucket fills.
func (c *call) mayReplace(n wire.Name) bool { return c.mayEdit(n) && c.bucketOf(n) == "" }

// offerToReplace returns the question whether an upload is the next version of a name.
func (c *call) offerToReplace(n wire.Name, req wire.NameRequest) error {
	current := n.Current()
	req.Over = cmp.Or(current.Cid, current.Path, wire.OverNothing)
	q := c.questionFor(n.IPNS, req, asVersion)
	q.Title = "“" + human.Visible(n.Called()) + "” is already published"
	replace := reply{asVersion, "Replace", true}
	if !c.owns(n) {
		owner := human.Visible(c.Who(n.Account))
		q.Title += ", and belongs to " + owner
		replace = reply{asVersion, "Replace " + owner + "’s", false}
	}
	q.Link = &anchor{Path: namePath(n.IPNS), Title: c.addressOf(n)}
	q.Answers = []reply{{asNewName, "Keep both", !c.owns(n)}}
	if current.Cid == req.Cid {
		q.Text = "It has the same content as your upload."
		return q
	}
	req.Title = ""
	var err error
	if q.Warnings, err = c.breaking(n.IPNS, req); err != nil {
		return err
	}
	q.Text = "It was last changed " + human.Ago(current.At, c.o.Pins.Now()) + ". If you replace " +
		"it, its link stays the same, and you can restore the earlier version."
	if req.Over == wire.OverNothing {
		q.Text = "It has only previews. If you replace it, your upload goes live at its link."
	}
	if len(q.Warnings) > 0 {
		replace, q.Answers[0].Main = reply{asVersion, replace.Title + " anyway", false}, false
	}
	q.Answers = slices.Insert(q.Answers, 0, replace)
	return q
}

// answerQuestion goes on with the request in the form of a question.
func answerQuestion(c *call) error {
	req := wire.NameRequest{Cid: c.form.Get("cid"), File: c.form.Get("file"),
		Title: c.form.Get("title"), Over: c.form.Get("over"), Uploaded: c.form.Has("uploaded"),
		Preview: c.form.Has("preview")}
	content, err := parseCID(req.Cid)
	if err != nil {
		return err
	}
	do := c.form.Get("do")
	pin, _, err := c.o.Pins.PinRevision(c.ctx, content)
	switch {
	case do == cancelAnswer:
		if req.Uploaded && c.isTemporary(pin) {
			_ = c.callAPI(http.MethodDelete, "/pins/"+req.Cid, nil, nil) // expires if this fails
		}
		return c.done(pinsRoot, "cancelled")
	case err != nil && fault.Status(notPinned(content, err)) == http.StatusNotFound:
		return fault.Errorf(http.StatusConflict, "the upload has expired; add it again")
	case err != nil:
		return err
	case do == asNewName:
		return c.createName(req)
	case do != asVersion:
		return badRequest("unknown answer %q", do)
	}
	n, err := c.o.Sites.Get(c.ctx, c.form.Get("name"))
	if err == nil {
		err = c.addVersion(n, req)
	}
	if err != nil {
		return err
	}
	return c.changed(c.namePlace(n), "/")
}
