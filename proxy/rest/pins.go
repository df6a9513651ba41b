package rest

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/fault"
)

// pin returns when the pin is committed. Its holders fetch the content afterwards.
func (h *handlers) pin(r *http.Request, c clusterapi.Cid) (any, error) {
	o, err := ParsePinOptions(r.URL.Query(), h.Cluster.Now())
	if err != nil {
		return nil, err
	}
	return h.Cluster.Pin(r.Context(), c, o)
}

// amend is like pin, but the caller's claim keeps the options that the request leaves out.
func (h *handlers) amend(r *http.Request, c clusterapi.Cid) (any, error) {
	o, err := ParsePinOptions(r.URL.Query(), h.Cluster.Now())
	if err != nil {
		return nil, err
	}
	reset := pinmerge.ParseReset(r.URL.Query().Get("reset"))
	if err := reset.Check(); err != nil {
		return nil, badRequest("%w", err)
	}
	return h.Cluster.Amend(r.Context(), c, o, reset)
}

func (h *handlers) pinPath(r *http.Request, p string) (any, error) {
	o, err := ParsePinOptions(r.URL.Query(), h.Cluster.Now())
	if err != nil {
		return nil, err
	}
	return h.Cluster.PinPath(r.Context(), pins.Write{}, p, o)
}

func (h *handlers) unpin(r *http.Request, c clusterapi.Cid) (any, error) {
	return h.Cluster.Unpin(r.Context(), c)
}

func (h *handlers) unpinOwn(r *http.Request, c clusterapi.Cid) (any, error) {
	return h.Cluster.UnpinOwn(r.Context(), c)
}

func (h *handlers) unpinPath(r *http.Request, p string) (any, error) {
	return h.Cluster.UnpinPath(r.Context(), p)
}

func (h *handlers) allocations(w http.ResponseWriter, r *http.Request) error {
	filter, err := pinTypes(r.URL.Query().Get("filter"))
	if err != nil {
		return err
	}
	q, all, err := parseSelection(r)
	if err != nil {
		return err
	}
	q.Keep = func(pin clusterapi.Pin) bool { return pin.Type&filter != 0 }
	if !all {
		return writeSelected(h, w, r, q, pins.Unchanged)
	}
	// A single scan returns a consistent snapshot of the pinset.
	return Stream(h.Logger, w, r, func(ctx context.Context, emit func(clusterapi.Pin) error) error {
		_, err := h.Cluster.ScanPins(ctx, pinset.Query{}, filtered(q.Keep, emit))
		return err
	})
}

func (h *handlers) allocation(r *http.Request, c clusterapi.Cid) (any, error) {
	return h.Cluster.PinGet(r.Context(), c)
}

// claims lists the claims on a CID. Administrators see all, and others their own.
func (h *handlers) claims(r *http.Request, c clusterapi.Cid) (any, error) {
	found, err := h.Cluster.Claims(r.Context(), c)
	if err != nil {
		return nil, err
	}
	shown := make([]api.Claim, len(found))
	for i, c := range found {
		shown[i] = api.Claim{Owner: cmp.Or(c.Owner, "cluster"), PinOptions: c.Pin.PinOptions,
			Created: c.Pin.Timestamp.UTC().Format("2006-01-02T15:04:05Z")}
	}
	return shown, nil
}

// Announcements makes content known to the public network, and shows whether it is found there.
type Announcements interface {
	// Announcements returns the last announcement of a block by each announcing member.
	Announcements(ctx context.Context, c clusterapi.Cid) ([]*api.Announcement, error)
	// Check looks up a CID or name as an outside node would.
	Check(ctx context.Context, target string) (api.Check, error)
	// Unpinned returns the context for an upload without a pin.
	Unpinned(context.Context) context.Context
}

// announcements also covers the announced blocks that are no pins, such as the files inside one.
func (h *handlers) announcements(r *http.Request, c clusterapi.Cid) (any, error) {
	pin, absent := h.Cluster.PinGet(r.Context(), c)
	if absent == nil {
		return h.Announcements.Announcements(r.Context(), pin.Cid)
	}
	if fault.Status(absent) == http.StatusNotFound {
		all, _ := h.Announcements.Announcements(r.Context(), c) // after an error there are none
		if slices.ContainsFunc(all, func(one *api.Announcement) bool { return !one.At.IsZero() }) {
			return all, nil
		}
	}
	return nil, absent
}

func (h *handlers) checkRetrievable(r *http.Request) (any, error) {
	return h.Announcements.Check(r.Context(), r.URL.Query().Get("name"))
}

const (
	// MaxLimit is the largest page of a listing.
	MaxLimit = 10000
	// nextHeader is the cursor of the next page, for the parameter after. The last page has none.
	nextHeader = "X-Underlay-Next"
)

// pinFilters returns the filters of both lists of pins, followed by more.
func pinFilters(more ...string) []string {
	return append([]string{"name", "name-prefix", "meta-KEY", "limit", "after", "filter"}, more...)
}

// parseSelection parses the parameters name, name-prefix, meta-KEY, limit and after. all reports
// that the request has none of them.
func parseSelection(r *http.Request) (q pins.Query, all bool, err error) {
	params := r.URL.Query()
	q = pins.Query{Name: params.Get("name"), NamePrefix: params.Get("name-prefix"),
		After: params.Get("after"), Meta: make(map[string]string)}
	if params.Has("name") && q.Name == "" {
		return q, false, badRequest("parameter name invalid: it is empty; to list all pins, leave it out")
	}
	for name, values := range params {
		if key, ok := strings.CutPrefix(name, "meta-"); ok && key == "" {
			return q, false, badRequest("parameter %s invalid: the metadata key is missing", name)
		} else if ok {
			q.Meta[key] = values[0]
		}
	}
	q.Limit, err = LimitParam(r, 0, MaxLimit)
	return q, q.Name+q.NamePrefix+q.After == "" && len(q.Meta)+q.Limit == 0, err
}

// writeSelected streams the results for the selected pins. A page is collected first, because the
// cursor of the next one is a header.
func writeSelected[T any](h *handlers, w http.ResponseWriter, r *http.Request, q pins.Query,
	convert func(context.Context, []clusterapi.Pin) ([]*T, error)) error {
	if q.Limit == 0 {
		return Stream(h.Logger, w, r, func(ctx context.Context, emit func(T) error) error {
			_, err := pins.EachMatch(ctx, h.Cluster, q, convert, emit)
			return err
		})
	}
	var page []T
	span, err := pins.EachMatch(r.Context(), h.Cluster, q, convert, func(item T) error {
		page = append(page, item)
		return nil
	})
	if err != nil {
		return err
	}
	if span.Next != "" {
		w.Header().Set(nextHeader, span.Next)
	}
	return Stream(h.Logger, w, r, func(_ context.Context, emit func(T) error) error {
		return emitAll(page, emit)
	})
}
