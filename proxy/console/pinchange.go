package console

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/pinstatus"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/pinopts"
)

const (
	// formTime is the format of a datetime-local input.
	formTime = "2006-01-02T15:04:05"
	// maxPinForm is the maximum size of the form of a pin. A pin can have 64 KiB of metadata, and the
	// form encodes a byte as up to three.
	maxPinForm = 256 << 10
)

// pinChange is the form that changes a pin.
type pinChange struct {
	Name, Expires string
	Copies        []copiesOption
	Labels        []metaItem
	Preferred     []preferredPeer
	Revision      uint64 // of the pin that the page showed

	copies    string   // the value of an option, or LOW-HIGH
	preferred []string // IDs of the preferred peers
	hasLabels bool     // forms of earlier releases have none
}

type preferredPeer struct {
	ID, Name string
	Chosen   bool
}

// changeOf returns the form with the values of a pin.
func changeOf(pin api.Pin, revision uint64, peers []pinPeer, copies []copiesOption) pinChange {
	f := pinChange{
		Name: pin.Name, Revision: revision,
		Copies: choose(copies, pin.ReplicationFactorMin, pin.ReplicationFactorMax),
	}
	if !pin.ExpireAt.IsZero() {
		f.Expires = pin.ExpireAt.UTC().Format(formTime)
	}
	for _, key := range slices.Sorted(maps.Keys(pin.Metadata)) {
		f.Labels = append(f.Labels, metaItem{key, pin.Metadata[key]})
	}
	for _, p := range peers {
		f.Preferred = append(f.Preferred, preferredPeer{ID: p.ID, Name: p.Name})
	}
	f.prefer(api.PeersToStrings(pin.UserAllocations))
	return f
}

// restore replaces the values with the user's input, after a change has failed.
func (f *pinChange) restore(input *pinChange) {
	f.Name, f.Expires = input.Name, input.Expires
	for i := range f.Copies {
		f.Copies[i].Chosen = f.Copies[i].Value == input.copies
	}
	if input.hasLabels {
		f.Labels = input.Labels
	}
	f.prefer(input.preferred)
}

// prefer marks the preferred peers.
func (f *pinChange) prefer(ids []string) {
	for i := range f.Preferred {
		f.Preferred[i].Chosen = slices.Contains(ids, f.Preferred[i].ID)
	}
}

// readPinChange parses the form that changes a pin.
func readPinChange(w http.ResponseWriter, r *http.Request) (f pinChange, err error) {
	if err := parseForm(w, r, maxPinForm); err != nil {
		return f, err
	}
	p := r.PostForm
	f = pinChange{Name: p.Get("name"), Expires: strings.TrimSpace(p.Get("expires")),
		copies: strings.TrimSpace(p.Get("copies")), preferred: p["peer"], hasLabels: p.Has("key")}
	if !p.Has("copies") { // the form of earlier releases
		low, high := strings.TrimSpace(p.Get("min")), strings.TrimSpace(p.Get("max"))
		if f.copies = low; low != high {
			f.copies += "-" + high
		}
	}
	for i, key := range p["key"] {
		if key = strings.TrimSpace(key); key != "" && i < len(p["value"]) {
			f.Labels = append(f.Labels, metaItem{key, p["value"][i]})
		}
	}
	if f.Revision, err = strconv.ParseUint(p.Get("revision"), 10, 64); err != nil || f.Revision == 0 {
		return f, badRequest("the form has no valid revision: %q", p.Get("revision"))
	}
	return f, nil
}

// apply changes the options of a pin as the form says.
func (f pinChange) apply(o api.PinOptions, now time.Time) (api.PinOptions, error) {
	low, high, err := parseCopies(f.copies)
	if err != nil {
		return o, err
	}
	q := url.Values{"name": {f.Name}}
	if len(f.preferred) > 0 {
		q.Set("user-allocations", strings.Join(f.preferred, ","))
	}
	if f.Expires != "" {
		q.Set("expire-at", f.Expires)
	}
	for _, label := range f.Labels {
		q.Set("meta-"+label.Key, label.Value)
	}
	wanted, err := pinopts.Parse(q, now)
	if err != nil {
		return o, err
	}
	o.Name, o.ReplicationFactorMin, o.ReplicationFactorMax = wanted.Name, low, high
	o.UserAllocations, o.ExpireAt, o.PinUpdate = wanted.UserAllocations, wanted.ExpireAt, api.CidUndef
	if f.hasLabels {
		o.Metadata = wanted.Metadata
	}
	return o, nil
}

// changePin changes the options of a pin, if it still has the revision that the page showed.
func (c *Console) changePin(w http.ResponseWriter, r *http.Request) error {
	form, err := readPinChange(w, r)
	if err != nil {
		return err
	}
	pin, _, err := c.pinOf(r.Context(), r)
	if err == nil {
		var o api.PinOptions
		if o, err = form.apply(pin.PinOptions, c.o.Pins.Now()); err == nil {
			_, err = c.o.Pins.RepinAt(r.Context(), pin.Cid, o, form.Revision)
		}
	}
	if err != nil {
		return c.showPin(w, r, fault.Status(err), &form, err)
	}
	return done(w, r, pinPath(pin.Cid), "changed")
}

// recoverPin makes the peers retry a pin at once.
func (c *Console) recoverPin(w http.ResponseWriter, r *http.Request) error {
	pin, _, err := c.pinOf(r.Context(), r)
	if err != nil {
		return err
	}
	if _, err := c.o.Pins.Recover(r.Context(), pin.Cid); err != nil {
		return c.showPin(w, r, fault.Status(err), nil, err)
	}
	return done(w, r, pinPath(pin.Cid), "recovered")
}

// askUnpin asks the user to confirm the removal of a pin.
func (c *Console) askUnpin(w http.ResponseWriter, r *http.Request) error {
	return c.showUnpin(w, r, http.StatusOK, nil)
}

func (c *Console) showUnpin(w http.ResponseWriter, r *http.Request, status int,
	failed error) error {
	ctx, o, err := c.reading(r.Context())
	if err != nil {
		return err
	}
	pin, revision, err := c.pinOf(ctx, r)
	if err != nil {
		return err
	}
	d := newPinData(pin, pinstatus.Status{}, o.At)
	d.Change.Revision, d.CanPin = revision, can(r, d.Path, access.Pin)
	if failed != nil {
		c.logFailure(r, failed)
		d.Fault = failureText(failed)
	}
	return c.show(w, r, status, "unpin", "Remove from the cluster", d)
}

// unpin removes a pin, if it still has the revision that the page showed.
func (c *Console) unpin(w http.ResponseWriter, r *http.Request) error {
	form, err := readPinChange(w, r)
	if err != nil {
		return err
	}
	pin, revision, err := c.pinOf(r.Context(), r)
	if err != nil {
		return err
	}
	if revision != form.Revision {
		return c.showUnpin(w, r, http.StatusConflict, consensus.ErrConflict)
	}
	removed, err := c.o.Pins.BeginRemoval(r.Context(), nameOr(pin.Name, pin.Cid), 1)
	if err == nil {
		err = c.o.Pins.Remove(r.Context(), removed, pin.Cid, form.Revision)
	}
	if err != nil {
		return c.showUnpin(w, r, fault.Status(err), err)
	}
	return seeOther(w, r, pinsRoot+"?done=remove&undo="+removed)
}

// done redirects to a page that shows the notice of an action.
func done(w http.ResponseWriter, r *http.Request, to, action string) error {
	return seeOther(w, r, to+"?done="+action)
}
