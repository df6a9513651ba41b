package rest

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/pinopts"
	"github.com/underlay/underlay/proxy/pinquery"
)

// pin returns when the pin is committed. Its holders fetch the content afterwards.
func (a *handlers) pin(r *http.Request) (any, error) {
	c, o, err := toPin(r, a.Cluster.Now(), cidParam)
	if err != nil {
		return nil, err
	}
	return a.Cluster.Pin(r.Context(), c, o)
}

// toPin parses the target and the options of a pin.
func toPin[T any](r *http.Request, now time.Time,
	what func(*http.Request) (T, error)) (t T, o api.PinOptions, err error) {
	if t, err = what(r); err == nil {
		o, err = pinopts.Parse(r.URL.Query(), now)
	}
	return t, o, err
}

func (a *handlers) pinPath(r *http.Request) (any, error) {
	p, o, err := toPin(r, a.Cluster.Now(), pathParam)
	if err != nil {
		return nil, err
	}
	return a.Cluster.PinPath(r.Context(), p, o)
}

func (a *handlers) unpin(r *http.Request) (any, error) {
	c, err := cidParam(r)
	if err != nil {
		return nil, err
	}
	return a.Cluster.Unpin(r.Context(), c)
}

func (a *handlers) unpinPath(r *http.Request) (any, error) {
	p, err := pathParam(r)
	if err != nil {
		return nil, err
	}
	return a.Cluster.UnpinPath(r.Context(), p)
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

func (a *handlers) allocation(r *http.Request) (any, error) {
	c, err := cidParam(r)
	if err != nil {
		return nil, err
	}
	return a.Cluster.PinGet(r.Context(), c)
}

// claims lists the claims on a CID. Administrators see all, and others their own.
func (a *handlers) claims(r *http.Request) (any, error) {
	c, err := cidParam(r)
	if err != nil {
		return nil, err
	}
	found, err := a.Cluster.Claims(r.Context(), c)
	shown := make([]wire.Claim, len(found))
	for i, c := range found {
		shown[i] = wire.Claim{Owner: cmp.Or(c.Owner, "cluster"), PinOptions: c.Pin.PinOptions,
			Created: c.Pin.Timestamp.UTC().Format("2006-01-02T15:04:05Z")}
	}
	return shown, err
}

// Found shows whether the public network finds content.
type Found interface {
	// Announcements returns the last announcement of a pin by each announcing member.
	Announcements(ctx context.Context, c api.Cid) ([]*wire.Announcement, error)
	// Check looks up a CID or name as an outside node would.
	Check(ctx context.Context, target string) (wire.Check, error)
}

func (a *handlers) announcements(r *http.Request) (any, error) {
	c, err := cidParam(r)
	if err != nil {
		return nil, err
	}
	pin, err := a.Cluster.PinGet(r.Context(), c)
	if err != nil {
		return nil, err
	}
	return a.Found.Announcements(r.Context(), pin.Cid)
}

func (a *handlers) checkFound(r *http.Request) (any, error) {
	return a.Found.Check(r.Context(), r.URL.Query().Get("name"))
}
