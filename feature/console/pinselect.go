package console

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// maxSelected is how many pins one form can change.
	maxSelected = 250_000
	// maxAttempts is how many times a change is tried when it conflicts with other users' changes.
	maxAttempts = 5
)

// selection has the pins that the user has ticked in the list, or all results of a search.
type selection struct {
	search pinSearch
	cids   []clusterapi.Cid
	title  string
}

// pinAction applies a bulk action to one of the selected pins.
type pinAction func(clusterapi.Cid) error

// changeSelected applies the same action to many pins.
func (pg *listPages) changeSelected(c *call) error {
	s, err := pg.readSelection(c)
	done := c.form.Get("do")
	if done == removeForAll {
		done = "remove"
	}
	result := url.Values{"done": {done}, "n": {fmt.Sprint(len(s.cids))}}
	var act pinAction
	if err == nil {
		act, err = pg.bulkAction(c, s, result)
	}
	if err == nil {
		if errs := request.Each(c.ctx, s.cids, act); len(errs) > 0 {
			err = fmt.Errorf("%d of %s not changed: %w", len(errs), human.Plural(len(s.cids), "pin"),
				errs[0])
			if len(errs) == len(s.cids) {
				result.Del("undo")
			}
		}
	}
	c.err = err
	if err != nil {
		return pg.showPins(c, pinsData{pinSearch: s.search,
			Done: notice{Text: err.Error(), Undo: result.Get("undo"), Bad: true}})
	}
	to := s.search.url()
	if done == "remove" && c.form.Has("all") {
		to = pinsRoot // all results of the search are removed, so show the whole list
	}
	return c.seeOther(withQuery(to, result))
}

// readSelection returns the pins that the form selects.
func (pg *listPages) readSelection(c *call) (s selection, err error) {
	search, err := url.ParseQuery(strings.TrimPrefix(c.form.Get("search"), pinsRoot+"?"))
	if err == nil {
		s.search, err = readSearch(search)
	}
	if err != nil {
		return s, badRequest("the form has an invalid search: %w", err)
	}
	if c.form.Has("all") {
		s.search.After, s.search.Before = "", ""
		s.title = s.search.title()
		s.cids, err = pg.allPins(c, s.search)
	} else {
		for _, text := range c.form["cid"] {
			cid, err := parseCID(text)
			if err != nil {
				return s, err
			}
			s.cids = append(s.cids, cid)
		}
	}
	if err == nil && len(s.cids) == 0 {
		err = badRequest("Select some content first")
	}
	if err == nil && s.title == "" {
		// If this read fails, the title has the pin's CID instead of its name.
		pin, _, _ := pg.pins.PinRevision(consensus.WithStale(c.ctx), s.cids[0])
		s.title = nameOr(pin.Name, s.cids[0])
		if more := len(s.cids) - 1; more > 0 {
			s.title += fmt.Sprintf(" and %d more", more)
		}
	}
	return s, err
}

// WholeProject reports whether the search has a project and no other filter.
func (s pinSearch) WholeProject() bool {
	return s.Project != "" && s.Text+s.State+s.Name == ""
}

// title describes this search in a few words. If the user removes all its results, the list of
// recent removals shows this title.
func (s pinSearch) title() string {
	switch {
	case s.WholeProject():
		return "Project " + s.Project
	case s.Text != "":
		return "Search results for " + s.Text
	}
	return "Search results"
}

// allPins returns all results of a search.
func (pg *listPages) allPins(c *call, s pinSearch) (cids []clusterapi.Cid, err error) {
	if s.State == heldFilter {
		return nil, badRequest("select these pins one by one, because their state can change")
	}
	if _, _, err := pg.hideListedElsewhere(c, &s); err != nil {
		return nil, err
	}
	q, filter, err := s.query()
	if err != nil {
		return nil, err
	}
	from := pg.finder.scannerFor(c, filter.unfinished, &q, new([]string))
	_, err = pins.EachMatch(c.ctx, from, q, pins.Unchanged, func(pin clusterapi.Pin) error {
		cids = append(cids, pin.Cid)
		if len(cids) > maxSelected {
			return badRequest("these are more than %d pins; select fewer", maxSelected)
		}
		return nil
	})
	return cids, err
}

// bulkAction returns the action that the form applies to each selected pin. For a removal, it
// stores the removal's ID in result, so that the next page can offer an undo.
func (pg *listPages) bulkAction(c *call, s selection, result url.Values) (pinAction, error) {
	switch c.form.Get("do") {
	case "remove", removeForAll:
		id, err := pg.pins.BeginRemoval(c.ctx, pins.Removal{Title: s.title, Pins: len(s.cids)})
		if err != nil {
			return nil, err
		}
		result.Set("undo", id)
		ctx := removalContext(c)
		return func(cid clusterapi.Cid) error {
			return pg.pins.explainRefusal(c, cid, pg.pins.Remove(ctx, id, cid, 0))
		}, nil
	case "retry":
		return func(cid clusterapi.Cid) error {
			_, err := pg.pins.Recover(c.ctx, cid)
			return err
		}, nil
	}
	change, err := optionsChange(c.form, c.clock.Now())
	if err != nil {
		return nil, err
	}
	return func(cid clusterapi.Cid) error { return pg.pins.repin(c, cid, change) }, nil
}

// optionsChange returns the change that a form makes to the options of each pin.
func optionsChange(form url.Values, now time.Time) (func(*clusterapi.PinOptions), error) {
	switch form.Get("do") {
	case "label":
		key, value, _ := strings.Cut(form.Get("label"), "=")
		key = strings.TrimSpace(key)
		if key == "" {
			return nil, badRequest("a label has the form key=value")
		}
		return setLabel(key, strings.TrimSpace(value)), nil
	case "project":
		return setLabel(projectKey, strings.TrimSpace(form.Get("project"))), nil
	case "extend":
		end, err := parseExpiry(form.Get("expires"), now)
		if err != nil {
			return nil, err
		}
		return func(o *clusterapi.PinOptions) { o.ExpireAt = end }, nil
	case "copies":
		low, high, err := parseCopies(form.Get("copies"))
		if err != nil {
			return nil, err
		}
		return func(o *clusterapi.PinOptions) {
			o.ReplicationFactorMin, o.ReplicationFactorMax = low, high
		}, nil
	}
	return nil, badRequest("unknown action %q", form.Get("do"))
}

// setLabel sets a metadata key, or removes it if the value is empty.
func setLabel(key, value string) func(*clusterapi.PinOptions) {
	return func(o *clusterapi.PinOptions) {
		labels := make(map[string]string)
		maps.Copy(labels, o.Metadata)
		labels[key] = value
		if value == "" {
			delete(labels, key)
		}
		o.Metadata = labels
	}
}

// undo restores the pins of an earlier removal. If a removed pin was replaced by an upload, the
// upload's pin stays too, because garbage collection may have removed the old pin's blocks.
func (pg *listPages) undo(c *call) error {
	r, err := pg.pins.UndoRemoval(c.ctx, c.form.Get("id"))
	if errors.Is(err, clusterstate.ErrNotFound) {
		err = fault.Errorf(http.StatusNotFound, "cannot undo this removal: it is too old, or "+
			"already undone")
	}
	if err != nil {
		return err
	}
	return c.seeOther(fmt.Sprintf("%s?done=undone&n=%d", pinsRoot, r.Pins))
}
