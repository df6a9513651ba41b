package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/removal"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/pinquery"
)

const (
	// maxSelected is how many pins one form can change.
	maxSelected = 250_000
	// maxAttempts is how often a change is tried when other users change the pin at the same time.
	maxAttempts = 5
)

// selection is a set of pins selected in the list, or all results of a search.
type selection struct {
	search pinSearch
	cids   []api.Cid
	title  string
}

// pinAction changes one pin.
type pinAction func(ctx context.Context, c api.Cid) error

// changeSelected applies the same action to many pins.
func (c *Console) changeSelected(w http.ResponseWriter, r *http.Request) error {
	ctx, o, err := c.reading(r.Context())
	if err != nil {
		return err
	}
	s, err := c.selected(ctx, r.PostForm)
	result := url.Values{"done": {r.PostForm.Get("do")}, "n": {fmt.Sprint(len(s.cids))}}
	var act pinAction
	if err == nil {
		act, err = c.action(ctx, s, r.PostForm, result)
	}
	if err == nil {
		err = each(ctx, s.cids, act)
	}
	if err != nil {
		c.logFailure(r, err)
		return c.showPins(w, r, fault.Status(err), pinsData{pinSearch: s.search,
			Done: notice{Text: err.Error(), Undo: result.Get("undo"), Bad: true}}, o)
	}
	to := s.search.url()
	if r.PostForm.Get("do") == "remove" && r.PostForm.Has("all") {
		to = pinsRoot // the search has no results any more
	}
	return seeOther(w, r, withQuery(to, result))
}

// selected returns the pins that a form selects.
func (c *Console) selected(ctx context.Context, form url.Values) (s selection, err error) {
	search, err := url.ParseQuery(strings.TrimPrefix(form.Get("search"), pinsRoot+"?"))
	if err != nil || form.Get("search") == pinsRoot {
		search = nil
	}
	s.search = readSearch(search)
	if form.Has("all") {
		s.search.After, s.search.Before = "", ""
		s.title = s.search.title()
		s.cids, err = c.allPins(ctx, s.search)
	} else {
		for _, text := range form["cid"] {
			pinned, err := api.DecodeCid(text)
			if err != nil {
				return s, badRequest("%q is not a CID", text)
			}
			s.cids = append(s.cids, pinned)
		}
	}
	if err == nil && len(s.cids) == 0 {
		err = badRequest("Select some content first")
	}
	if err == nil && s.title == "" {
		pin, _, _ := c.o.Pins.PinRevision(consensus.WithStale(ctx), s.cids[0]) // only for the name
		s.title = nameOr(pin.Name, s.cids[0])
		if more := len(s.cids) - 1; more > 0 {
			s.title += fmt.Sprintf(" and %d more", more)
		}
	}
	return s, err
}

// title describes the results of a search in the list of removals.
func (s pinSearch) title() string {
	switch {
	case s.Project != "":
		return "Project " + s.Project
	case s.Text != "":
		return "Search results for " + s.Text
	}
	return "Search results"
}

// allPins returns all results of a search.
func (c *Console) allPins(ctx context.Context, s pinSearch) (cids []api.Cid, err error) {
	if s.State == storedFilter {
		return nil, badRequest("select these pins one by one, because their state can change")
	}
	if s.State == "" { // as in the list
		names, err := c.o.Names.List(ctx)
		if err != nil {
			return nil, err
		}
		s.hidden = c.versionPins(ctx, names)
	}
	q, filter, err := s.query()
	if err != nil {
		return nil, err
	}
	from := c.source(filter.unfinished, &q, new([]string))
	_, err = pinquery.Each(ctx, from, q, pinquery.Pins, func(pin api.Pin) error {
		if cids = append(cids, pin.Cid); len(cids) > maxSelected {
			return badRequest("these are more than %d pins; select fewer", maxSelected)
		}
		return nil
	})
	return cids, err
}

// action returns the action of a form. For a removal, it adds the ID for undo to result.
func (c *Console) action(ctx context.Context, s selection, form, result url.Values) (pinAction,
	error) {
	switch form.Get("do") {
	case "remove":
		id, err := c.o.Pins.BeginRemoval(ctx, s.title, len(s.cids))
		result.Set("undo", id)
		return func(ctx context.Context, pinned api.Cid) error {
			err := c.o.Pins.Remove(ctx, id, pinned, 0)
			if errors.Is(err, clusterstate.ErrNotFound) {
				return nil // another user has removed it
			}
			return err
		}, err
	case "retry":
		return func(ctx context.Context, pinned api.Cid) error {
			_, err := c.o.Pins.Recover(ctx, pinned)
			return err
		}, nil
	}
	change, err := optionsChange(form, c.o.Pins.Now())
	return func(ctx context.Context, pinned api.Cid) error {
		return c.repin(ctx, pinned, change)
	}, err
}

// optionsChange returns the change that a form makes to the options of each pin.
func optionsChange(form url.Values, now time.Time) (func(*api.PinOptions), error) {
	switch form.Get("do") {
	case "label":
		key, value, _ := strings.Cut(form.Get("label"), "=")
		if key = strings.TrimSpace(key); key == "" {
			return nil, badRequest("a label has the form key=value")
		}
		return setLabel(key, strings.TrimSpace(value)), nil
	case "project":
		return setLabel(projectKey, strings.TrimSpace(form.Get("project"))), nil
	case "extend":
		end, err := parseExpiry(form.Get("expires"), now)
		return func(o *api.PinOptions) { o.ExpireAt = end }, err
	case "copies":
		low, high, err := parseCopies(form.Get("copies"))
		return func(o *api.PinOptions) {
			o.ReplicationFactorMin, o.ReplicationFactorMax = low, high
		}, err
	}
	return nil, badRequest("unknown action %q", form.Get("do"))
}

// setLabel sets a metadata key, or removes it if the value is empty.
func setLabel(key, value string) func(*api.PinOptions) {
	return func(o *api.PinOptions) {
		o.Metadata = maps.Clone(o.Metadata)
		delete(o.Metadata, key)
		if value == "" {
			return
		}
		if o.Metadata == nil {
			o.Metadata = make(map[string]string)
		}
		o.Metadata[key] = value
	}
}

// repin changes the options of a pin. It retries if another user changes the pin at the same time.
func (c *Console) repin(ctx context.Context, pinned api.Cid, change func(*api.PinOptions)) error {
	for try := 1; ; try++ {
		pin, revision, err := c.o.Pins.PinRevision(ctx, pinned)
		if err != nil {
			return notPinned(pinned, err)
		}
		o := pin.PinOptions
		o.PinUpdate = api.CidUndef
		change(&o)
		_, err = c.o.Pins.RepinAt(ctx, pinned, o, revision)
		if !errors.Is(err, consensus.ErrConflict) || try == maxAttempts {
			return err
		}
	}
}

// each applies an action to all pins in parallel. Its error has the number of failures and the
// first reason.
func each(ctx context.Context, cids []api.Cid, act pinAction) error {
	errs := request.Each(ctx, cids, func(pinned api.Cid) error { return act(ctx, pinned) })
	if len(errs) > 0 {
		return fmt.Errorf("%d of %s not changed: %w", len(errs), human.Plural(len(cids), "pin"), errs[0])
	}
	return nil
}

// undo restores the pins of a removal.
func (c *Console) undo(w http.ResponseWriter, r *http.Request) error {
	n, err := c.o.Pins.UndoRemoval(r.Context(), r.PostForm.Get("id"))
	if errors.Is(err, clusterstate.ErrNotFound) {
		err = fault.With(http.StatusNotFound, errors.New("cannot undo this removal: it is too old, or "+
			"already undone"))
	}
	if err != nil {
		return err
	}
	return seeOther(w, r, pinsRoot+"?"+url.Values{"done": {"undone"}, "n": {fmt.Sprint(n)}}.Encode())
}

// removalsShown is how many of the latest removals the list offers to undo.
const removalsShown = 5

// removalData is a removal that can be undone.
type removalData struct {
	removal.Removal
	Ago string
}

// removals returns the latest removals that this peer knows.
func (c *Console) removals(ctx context.Context) (latest []removalData, err error) {
	found, err := c.o.Pins.Removals(consensus.WithStale(ctx), removalsShown)
	for _, r := range found {
		latest = append(latest, removalData{r, human.Ago(r.At, c.o.Pins.Now())})
	}
	return latest, err
}
