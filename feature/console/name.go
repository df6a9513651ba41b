package console

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/access"
)

const (
	namesRoot = Root + "names"
	// changesShown is how many changes the page of a name lists.
	changesShown = 8
)

func namePath(address string) string { return namesRoot + "/" + address }

// nameData is the part of a page that only names have.
type nameData struct {
	wire.Name
	State              pinState
	KeptFor            string                 // in days
	About              map[string]ContentInfo // of the versions, by CID
	Changes            []*historyLine
	Bucket             string // the bucket published under this name
	CanManage, CanDeny bool
}

// mayManage reports whether the user may change the names of an account.
func (c *call) mayManage(account string) bool {
	return c.can(namesRoot, access.Add|access.Pin) &&
		consensus.OwnerOf(c.ctx).May(consensus.Change, consensus.AKey, account)
}

// describeName adds the versions and changes of a name to a page.
func (c *call) describeName(d *itemData, n wire.Name) error {
	changes, err := c.o.Sites.History(c.ctx, n.IPNS, changesShown)
	if err != nil {
		return err
	}
	p := &nameData{Name: n, Changes: c.nameLines(changes, c.o.Pins.Now()),
		CanManage: c.mayManage(n.Account), CanDeny: c.can(adminRoot, access.Admin)}
	d.Versioned = true
	d.CanChange = p.CanManage && n.Gone == nil
	if c.r.URL.Query().Has("done") && len(p.Changes) > 0 {
		d.Done = p.Changes[0]
	}
	if d.Path != "/" {
		return nil
	}
	if n.KeepFor > 0 {
		p.KeptFor = strconv.FormatFloat(n.KeepFor.Hours()/24, 'f', -1, 64)
	}
	p.Bucket = c.bucketOf(n)
	var cids []string
	for _, v := range n.Versions {
		cids = append(cids, v.Cid)
	}
	p.About = c.describe(c.ctx, cids...)
	p.State = c.nameStates(n)[0]
	d.Published = p
	return nil
}

// domainsPage shows the checks of a name's custom domains. The page of the name embeds it.
func domainsPage(c *call, pl place) error {
	checks, err := c.o.Sites.Domains(c.ctx, pl.name.IPNS)
	if err != nil {
		return err
	}
	return c.show("domains", "Domains of "+pl.Title, map[string]any{
		"Base": pl.Base, "Checks": checks, "CanManage": c.mayManage(pl.name.Account)})
}

// changeName applies the form of a name. Its field "do" has the action, and "value" the argument.
func changeName(c *call, pl place) error {
	do := c.form.Get("do")
	value := c.field("value")
	req, err := nameRequest(*pl.name, do, value, c.form)
	if err == nil && do == "undo" {
		err = c.checkLatest(pl, value)
	}
	change := func(label string) error {
		req.Label = label
		_, err := c.o.Sites.Change(c.ctx, pl.name.IPNS, req)
		return err
	}
	switch {
	case err != nil:
	case do == "return" && pl.name.Gone != nil:
		err = takenDown()
	case do == "delete":
		if err = c.o.Sites.Remove(c.ctx, pl.name.IPNS); err == nil {
			return c.done(pinsRoot, "deleted")
		}
	case do == "rename":
		err = withFreeLabel(value, change)
	default:
		err = change(req.Label)
	}
	if err != nil {
		return err
	}
	return c.changed(pl, "/")
}

// checkLatest returns an error unless undo reverts the latest change of a name.
func (c *call) checkLatest(pl place, undo string) error {
	changes, err := c.o.Sites.History(c.ctx, pl.name.IPNS, 1)
	if err == nil && (len(changes) == 0 || c.nameLines(changes, c.o.Pins.Now())[0].Undo != undo) &&
		c.mayManage(pl.name.Account) { // otherwise the change fails with a clearer error
		return outdated(pl.Title)
	}
	return err
}

// nameRequest returns the request for an action.
func nameRequest(n wire.Name, do, value string, form url.Values) (req wire.NameRequest, err error) {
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
		req.Account = value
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
