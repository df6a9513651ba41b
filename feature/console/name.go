package console

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/access"
)

const (
	namesRoot = Root + "names"
	// changesShown is how many changes the page of a name lists.
	changesShown = 8
)

func namePath(address string) string { return namesRoot + "/" + address }

// nameData is the additional template input for the root page of a published name.
type nameData struct {
	api.Name
	State              pinState
	KeptFor            string                 // the number of days for which old versions are kept
	About              map[string]ContentInfo // the size and kind of each version, by CID
	Changes            []*historyLine
	Bucket             string // the bucket published under this name
	CanManage, CanDeny bool
	Sharing            sharingData // the choices for sharing the name; set only if CanManage is true
	Problems           []problem
}

// HasInputFor reports whether the page has an input field for an action, such as "rename". If so,
// the page shows the action's error beside that field.
func (d nameData) HasInputFor(action string) bool {
	switch action {
	case "rename", "add-domain":
		return d.CanManage && d.Gone == nil
	case "share":
		return len(d.Sharing.PossibleEditors) > 0 && !d.Sharing.Tenants
	case "hand-over":
		return len(d.Sharing.PossibleOwners) > 0
	}
	return false
}

// problem is a group of warnings about a website, under one heading.
type problem struct {
	Kind, Title string
	Warnings    []api.Warning
}

// IsSuggestion reports whether the problem is no error, but only the suggestion to serve the
// website as a single-page app.
func (p problem) IsSuggestion() bool { return p.Kind == api.WarnSPA }

// problemsOf groups the warnings of a name, the worst first. It returns none for a name that is
// taken down.
func problemsOf(n api.Name) (found []problem) {
	if n.Gone != nil {
		return nil
	}
	all := []problem{
		{Kind: api.WarnAbsolutePaths, Title: "At this link the page may stay blank, or lack its styles"},
		{Title: "This website has errors"},
		{Kind: api.WarnSPA, Title: "Is this a single-page app?"},
	}
	const others = 1
	for _, w := range n.Warnings {
		i := slices.IndexFunc(all, func(p problem) bool { return p.Kind == w.Kind })
		if i < 0 {
			i = others
		}
		all[i].Warnings = append(all[i].Warnings, w)
	}
	return slices.DeleteFunc(all, func(p problem) bool { return len(p.Warnings) == 0 })
}

// onlineState returns the status label of a name that is online, such as "online" or "has errors".
func onlineState(n api.Name) state {
	switch problems := problemsOf(n); {
	case len(problems) == 0 || problems[0].IsSuggestion():
		return state{"good", "online"}
	case problems[0].Kind == api.WarnAbsolutePaths:
		return state{"warn", "may look broken"}
	}
	return state{"warn", "has errors"}
}

// describeName adds the versions and changes of a name to a page.
func (pg *treePages) describeName(c *call, d *itemData, n api.Name) error {
	changes, err := pg.sites.History(c.ctx, n.IPNS, changesShown)
	if err != nil {
		return err
	}
	p := &nameData{Name: n, Changes: pg.history.changeLines(c, changes), Problems: problemsOf(n),
		CanManage: mayManage(c, n), CanDeny: c.can(adminRoot, access.Admin)}
	d.Versioned = true
	d.CanChange = mayEdit(c, n)
	if c.r.URL.Query().Has("done") && len(p.Changes) > 0 {
		d.Done = p.Changes[0]
	}
	if d.Path != "/" {
		return nil
	}
	if n.KeepFor > 0 {
		p.KeptFor = strconv.FormatFloat(n.KeepFor.Hours()/24, 'f', -1, 64)
	}
	p.Bucket = pg.publisher.bucketOf(c, n)
	var cids []string
	for _, v := range n.Versions {
		cids = append(cids, v.Cid)
	}
	p.About = pg.reader.describe(c.ctx, cids...)
	p.State = pg.pins.nameStates(c, n)[0]
	if p.CanManage {
		p.Sharing = pg.sharingOf(c, n)
	}
	d.Published = p
	return nil
}

// domainsPage shows the checks of a name's custom domains. The page of the name embeds it.
func (pg *treePages) domainsPage(c *call, t fileTree) error {
	checks, err := pg.sites.Domains(c.ctx, t.name.IPNS)
	if err != nil {
		return err
	}
	return c.show("domains", "Domains of "+t.Title, map[string]any{
		"Base": t.Base, "Checks": checks, "CanManage": mayManage(c, *t.name)})
}

// changeName applies the form of a name. Its field "do" has the action, and "value" the argument.
func (pg *treePages) changeName(c *call, t fileTree) error {
	do := c.form.Get("do")
	value := c.field("value")
	req, err := nameRequest(*t.name, do, value, c.form)
	if err == nil && do == "undo" {
		err = pg.checkLatest(c, t, value)
	}
	change := func(label string) error {
		req.Label = label
		_, err := pg.sites.Change(c.ctx, t.name.IPNS, req)
		return err
	}
	switch {
	case err != nil:
	case do == "return" && t.name.Gone != nil:
		err = errTakenDown()
	case do == "delete":
		if err = pg.sites.Remove(c.ctx, t.name.IPNS); err == nil {
			return c.redirectDone(pinsRoot, "deleted")
		}
	case do == "rename":
		err = withFreeLabel(value, change)
	default:
		err = change(req.Label)
	}
	if err != nil {
		return err
	}
	return redirectAfterChange(c, t, "/")
}

// checkLatest refuses an undo, given as a JSON request, unless it reverts the name's most recent
// change.
func (pg *treePages) checkLatest(c *call, t fileTree, undo string) error {
	changes, err := pg.sites.History(c.ctx, t.name.IPNS, 1)
	if err == nil && (len(changes) == 0 || pg.history.changeLines(c, changes)[0].Undo != undo) &&
		// Report the outdated undo only if the user may change the name; others are refused later.
		(mayManage(c, *t.name) || mayEdit(c, *t.name)) {
		return errStaleForm(t.Title)
	}
	return err
}

// nameRequest converts the action and the value in a name's form to a request for Sites.Change.
func nameRequest(n api.Name, do, value string, form url.Values) (req api.NameRequest, err error) {
	switch do {
	case "delete":
	case "down", "deny", "up":
		req.Gone = new(do != "up")
		req.Content = do == "deny"
	case "rename":
		req.Title = value
		if value == "" {
			err = badRequest("the name is empty")
		}
	case "return":
		req.Return = value
		req.Over = form.Get("over")
	case "hand-over":
		req.Account, err = value, checkChosen(value)
	case "share":
		req.Share, err = value, checkChosen(value)
	case "unshare":
		req.Unshare, err = value, checkChosen(value)
	case "spa-on", "spa-off":
		req.SPA = new(do == "spa-on")
	case "add-domain", "remove-domain":
		if pasted, err := url.Parse(value); err == nil && pasted.Host != "" {
			value = pasted.Hostname()
		}
		value = strings.ToLower(value)
		hosts := slices.DeleteFunc(slices.Clone(n.Hosts), func(h string) bool { return h == value })
		req.Hosts = &hosts
		if do == "add-domain" {
			hosts = append(hosts, value)
		}
	case "keep":
		keep, err := strconv.Atoi(cmp.Or(value, "0"))
		if err != nil {
			return req, badRequest("%q is not a number of versions", value)
		}
		req.Keep = &keep
		req.KeepFor = new("0")
		if days := form.Get("days"); days != "" && days != "0" {
			req.KeepFor = new(days + "d")
		}
	case "undo":
		if err = json.Unmarshal([]byte(value), &req); err != nil {
			err = badRequest("cannot read the change to undo: %w", err)
		}
	default:
		err = badRequest("unknown action %q", do)
	}
	return req, err
}
