package console

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

const (
	// formTime is the format of a datetime-local input.
	formTime = "2006-01-02T15:04:05"
	// maxPinForm is the maximum size of the form of a pin. A pin can have 64 KiB of metadata, and form
	// encoding can triple that.
	maxPinForm = 256 << 10
)

// pinChange has the values of the form that changes a pin.
type pinChange struct {
	Name, Expires string
	Copies        string // the number of copies, or a range LOW-HIGH
	Labels        map[string]string
	Preferred     []string // the IDs of the peers that should preferably hold the pin
}

// changeOf returns the values for the form that edits a pin: the user's input if that form was
// submitted, and otherwise the pin's current options.
func changeOf(pin clusterapi.Pin, form url.Values) pinChange {
	if !form.Has("revision") {
		c := pinChange{Name: pin.Name, Labels: pin.Metadata,
			Copies:    formatCopies(pin.ReplicationFactorMin, pin.ReplicationFactorMax),
			Preferred: clusterapi.PeersToStrings(pin.UserAllocations)}
		if !pin.ExpireAt.IsZero() {
			c.Expires = pin.ExpireAt.UTC().Format(formTime)
		}
		return c
	}
	field := func(name string) string { return strings.TrimSpace(form.Get(name)) }
	f := pinChange{Name: form.Get("name"), Expires: field("expires"), Copies: field("copies"),
		Labels: make(map[string]string), Preferred: form["peer"]}
	for i, key := range form["key"] {
		key = strings.TrimSpace(key)
		if key != "" && i < len(form["value"]) {
			f.Labels[key] = form["value"][i]
		}
	}
	return f
}

// apply returns a pin's options, updated with the values of the form.
func (c pinChange) apply(o clusterapi.PinOptions, now time.Time) (clusterapi.PinOptions, error) {
	low, high, err := parseCopies(c.Copies)
	if err != nil {
		return o, err
	}
	q := url.Values{"name": {c.Name}, "user-allocations": {strings.Join(c.Preferred, ",")},
		"expire-at": {c.Expires}}
	for key, value := range c.Labels {
		q.Set("meta-"+key, value)
	}
	wanted, err := rest.ParsePinOptions(q, now)
	if err != nil {
		return o, err
	}
	o.Name = wanted.Name
	o.ReplicationFactorMin = low
	o.ReplicationFactorMax = high
	o.UserAllocations = wanted.UserAllocations
	o.ExpireAt = wanted.ExpireAt
	o.PinUpdate = clusterapi.CidUndef
	o.Metadata = wanted.Metadata
	return o, nil
}

// changePin changes the options of a pin.
func (pg *pinPages) changePin(c *call, pin pinWithRevision) error {
	// A missing field would reset the copies, or remove all labels.
	if !c.form.Has("copies") || !c.form.Has("key") {
		return badRequest("the form lacks the copies or the labels; reload the page")
	}
	o, err := changeOf(pin.Pin, c.form).apply(pin.PinOptions, c.clock.Now())
	if err != nil {
		return err
	}
	// The page has shown the owner of this revision, so the form may set an earlier expiry.
	if _, err := pg.pins.RepinAt(authz.WithAllOwners(c.ctx), pin.Cid, o, pin.Revision); err != nil {
		return pg.pins.explainRefusal(c, pin.Cid, err)
	}
	return c.redirectDone(pin.Path(), "changed")
}

// unpinPage asks the user to confirm the removal of a pin.
func (pg *pinPages) unpinPage(c *call, pin pinWithRevision) error {
	return c.show("unpin", "Remove from the cluster", pinData{pinWithRevision: pin,
		CanPin: c.can(pin.Path(), access.Pin), Removable: pg.pins.mayRemove(c, pin.Cid),
		OthersRemovable: pg.pins.mayRemoveForAll(c, pin.Cid),
		ReadOnly:        pg.pins.checkEditable(c, pin.Cid), Fault: failureText(c.err)})
}

func (pg *pinPages) unpin(c *call, pin pinWithRevision) error {
	undo, err := pg.pins.removePin(c, pin, nameOr(pin.Name, pin.Cid))
	if err != nil {
		return err
	}
	return c.seeOther(pinsRoot + "?done=remove&undo=" + undo)
}

// parseExpiry parses the expiry of a pin: a time, or a duration from now such as 30d. Empty means
// never.
func parseExpiry(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if text == "" || text == "never" {
		return time.Time{}, nil
	}
	if span, err := human.ParseLifetime(text); err == nil {
		return now.Add(span).UTC().Truncate(time.Second), nil
	}
	at, err := human.ParseTime(text)
	if err != nil {
		return at, fault.With(http.StatusBadRequest, err)
	}
	return at, nil
}
