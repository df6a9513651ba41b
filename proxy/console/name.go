package console

import (
	"cmp"
	"encoding/json"
	"net/http"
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
	Owner, KeptFor     string
	Kept               []versionRow
	Changes            []*historyLine
	CanManage, CanDeny bool
}

// versionRow is a version in the list of a name.
type versionRow struct {
	wire.Version
	Who, When, Size, Open string
	Current               bool
}

// mayManage reports whether the user may change the names of an account.
func mayManage(r *http.Request, account string) bool {
	return can(r, namesRoot, access.Add|access.Pin) &&
		consensus.OwnerOf(r.Context()).May(consensus.Change, consensus.AKey, account)
}

// describeName adds the versions and changes of a name to a page.
func (c *Console) describeName(r *http.Request, d *itemData, n wire.Name) error {
	ctx, now := r.Context(), c.o.Pins.Now()
	changes, err := c.o.Names.History(ctx, n.IPNS, changesShown)
	if err != nil {
		return err
	}
	p := &nameData{Name: n, Owner: c.who(n.Account), Changes: c.nameLines(r, changes, now),
		CanManage: mayManage(r, n.Account), CanDeny: can(r, adminRoot, access.Admin)}
	d.Versioned, d.CanChange = true, p.CanManage && n.Gone == nil
	if r.URL.Query().Has("done") && len(p.Changes) > 0 {
		d.Done = p.Changes[0]
	}
	if d.Path != "/" {
		return nil
	}
	if n.KeepFor > 0 {
		p.KeptFor = strconv.FormatFloat(n.KeepFor.Hours()/24, 'f', -1, 64)
	}
	var cids []string
	for _, v := range n.Versions {
		cids = append(cids, v.Cid)
	}
	known := c.look(ctx, cids...)
	for _, v := range n.Versions {
		when := v.At.In(zoneOf(r)).Format("2 Jan 2006, 15:04")
		if v.At.IsZero() {
			when = "Date unknown"
		}
		p.Kept = append(p.Kept, versionRow{v, c.who(v.By), when,
			sizeOf(known[v.Cid]), v.Address(c.o.Gateway.root(r)), v == n.Current()})
	}
	p.State, d.Published = c.nameStates(ctx, n)[0], p
	return nil
}

// domains shows the checks of a name's own domains. The page of the name loads it by itself.
func (c *Console) domains(w http.ResponseWriter, r *http.Request) error {
	pl, err := c.placeOf(r)
	if err != nil {
		return err
	}
	checks, err := c.o.Names.Domains(r.Context(), pl.name.IPNS)
	if err != nil {
		return err
	}
	return c.show(w, r, http.StatusOK, "domains", "Domains of "+pl.Title, map[string]any{
		"Base": pl.Base, "Checks": checks, "CanManage": mayManage(r, pl.name.Account)})
}

// changeName applies the form of a name. Its field "do" has the action, and "value" the argument.
func (c *Console) changeName(w http.ResponseWriter, r *http.Request) error {
	pl, err := c.placeOf(r)
	if err != nil {
		return err
	}
	do, value := r.PostForm.Get("do"), strings.TrimSpace(r.PostForm.Get("value"))
	req, err := nameRequest(*pl.name, do, value, r.PostForm)
	change := func(label string) error {
		req.Label = label
		_, err := c.o.Names.Change(r.Context(), pl.name.IPNS, req)
		return err
	}
	switch {
	case err != nil:
	case do == "delete":
		if err = c.o.Names.Remove(r.Context(), pl.name.IPNS); err == nil {
			return done(w, r, pinsRoot, "deleted")
		}
	case do == "rename":
		err = withFreeLabel(value, change)
	default:
		err = change(req.Label)
	}
	if err != nil {
		return c.refuseForm(w, r, pl, "/", formData{What: do, Typed: value}, err)
	}
	return pl.changed(w, r, "/")
}

// nameRequest returns the request for an action.
func nameRequest(n wire.Name, do, value string, form url.Values) (req wire.NameRequest, err error) {
	switch do {
	case "delete":
	case "down", "deny", "up":
		req.Gone, req.Content = new(do != "up"), do == "deny"
	case "rename":
		if req.Title = value; value == "" {
			err = badRequest("the name is empty")
		}
	case "return":
		req.Return, req.Over = value, form.Get("over")
	case "hand-over":
		req.Account = value
	case "add-domain", "remove-domain":
		if pasted, err := url.Parse(value); err == nil && pasted.Host != "" {
			value = pasted.Hostname()
		}
		value = strings.ToLower(value)
		hosts := slices.DeleteFunc(slices.Clone(n.Hosts), func(h string) bool { return h == value })
		if req.Hosts = &hosts; do == "add-domain" {
			hosts = append(hosts, value)
		}
	case "keep":
		keep, err := strconv.Atoi(cmp.Or(value, "0"))
		if req.Keep, req.KeepFor = &keep, new("0"); err != nil {
			return req, badRequest("%q is not a number of versions", value)
		}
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
