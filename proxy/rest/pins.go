package rest

import (
	"net/http"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/pinopts"
	"github.com/underlay/underlay/proxy/pinquery"
)

// pin returns when the pin is committed. Its holders fetch the content afterwards.
func (a *handlers) pin(w http.ResponseWriter, r *http.Request) error {
	c, o, err := toPin(r, a.Cluster.Now(), cidParam)
	if err != nil {
		return err
	}
	pin, err := a.Cluster.Pin(r.Context(), c, o)
	return reply(w, pin, a.classify(r, c, o, err))
}

// toPin parses the target and the options of a pin.
func toPin[T any](r *http.Request, now time.Time,
	what func(*http.Request) (T, error)) (t T, o api.PinOptions, err error) {
	if t, err = what(r); err == nil {
		o, err = pinopts.Parse(r.URL.Query(), now)
	}
	return t, o, err
}

// classify gives an error of Pin the status 400 if the pinset shows that the request was wrong.
// IPFS Cluster reports these refusals as plain text.
func (a *handlers) classify(r *http.Request, c api.Cid, o api.PinOptions, err error) error {
	if err == nil || fault.Status(err) != http.StatusInternalServerError {
		return err
	}
	subject, update := c, o.PinUpdate.Defined() && !o.PinUpdate.Equals(c)
	if update {
		subject = o.PinUpdate
	}
	existing, getErr := a.Cluster.PinGet(r.Context(), subject)
	if getErr != nil {
		return err
	}
	downgrade := !update && existing.Mode == api.PinModeRecursive && o.Mode == api.PinModeDirect
	if existing.Type != api.DataType || downgrade {
		return fault.With(http.StatusBadRequest, err)
	}
	return err
}

func (a *handlers) pinPath(w http.ResponseWriter, r *http.Request) error {
	p, o, err := toPin(r, a.Cluster.Now(), pathParam)
	if err != nil {
		return err
	}
	pin, err := a.Cluster.PinPath(r.Context(), p, o)
	if err != nil && pin.Cid.Defined() { // the path was resolved, and its CID refused
		err = a.classify(r, pin.Cid, o, err)
	}
	return reply(w, pin, err)
}

func (a *handlers) unpin(w http.ResponseWriter, r *http.Request) error {
	c, err := cidParam(r)
	if err != nil {
		return err
	}
	pin, err := a.Cluster.Unpin(r.Context(), c)
	return reply(w, pin, a.classifyUnpin(pin, err))
}

func (a *handlers) unpinPath(w http.ResponseWriter, r *http.Request) error {
	p, err := pathParam(r)
	if err != nil {
		return err
	}
	pin, err := a.Cluster.UnpinPath(r.Context(), p)
	return reply(w, pin, a.classifyUnpin(pin, err))
}

// classifyUnpin gives the refusal to unpin a part of a sharded pin the status 400.
func (a *handlers) classifyUnpin(pin api.Pin, err error) error {
	part := pin.Type == api.ShardType || pin.Type == api.ClusterDAGType
	if err != nil && part && fault.Status(err) == http.StatusInternalServerError {
		return fault.With(http.StatusBadRequest, err)
	}
	return err
}

func (a *handlers) allocations(w http.ResponseWriter, r *http.Request) error {
	filter, err := pinTypes(r.URL.Query().Get("filter"))
	if err != nil {
		return err
	}
	q, all, err := parseSelection(r)
	if err != nil {
		return err
	}
	q.Keep = func(pin api.Pin) bool { return pin.Type&filter != 0 }
	if all {
		return writeStream(a, w, r, a.Cluster.Pins, func(p api.Pin) (any, bool) { return p, q.Keep(p) })
	}
	return writeSelected(a, w, r, q, pinquery.Pins, keep)
}

func (a *handlers) allocation(w http.ResponseWriter, r *http.Request) error {
	c, err := cidParam(r)
	if err != nil {
		return err
	}
	pin, err := a.Cluster.PinGet(r.Context(), c)
	return reply(w, pin, err)
}
