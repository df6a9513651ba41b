package rest

import (
	"context"
	"net/http"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/proxy/pinquery"
)

const (
	// maxLimit is the largest page of a listing.
	maxLimit = 10000
	// nextHeader is the cursor of the next page, for the parameter after. The last page has none.
	nextHeader = "X-Underlay-Next"
)

// parseSelection parses the parameters name-prefix, meta-KEY, limit and after. all reports that the
// request has none of them.
func parseSelection(r *http.Request) (q pinquery.Query, all bool, err error) {
	params := r.URL.Query()
	q = pinquery.Query{NamePrefix: params.Get("name-prefix"), After: params.Get("after"),
		Meta: make(map[string]string)}
	for name, values := range params {
		if key, ok := strings.CutPrefix(name, "meta-"); ok && key == "" {
			return q, false, badRequest("parameter %s invalid: the metadata key is missing", name)
		} else if ok {
			q.Meta[key] = values[0]
		}
	}
	q.Limit, err = limitParam(r, 0, maxLimit)
	return q, q.NamePrefix+q.After == "" && len(q.Meta)+q.Limit == 0, err
}

// writeSelected streams the results for the selected pins. A page is collected first, because the
// cursor of the next one is a header.
func writeSelected[T any](a *handlers, w http.ResponseWriter, r *http.Request, q pinquery.Query,
	convert func(context.Context, []api.Pin) ([]*T, error), show func(T) (any, bool),
) error {
	if q.Limit == 0 {
		return writeStream(a, w, r, func(ctx context.Context, out chan<- T) error {
			_, err := pinquery.Each(ctx, a.Cluster, q, convert, func(item T) error {
				return deliver.To(ctx, out, item)
			})
			return err
		}, show)
	}
	var page []T
	span, err := pinquery.Each(r.Context(), a.Cluster, q, convert, func(item T) error {
		page = append(page, item)
		return nil
	})
	if err != nil {
		return err
	}
	if span.Next != "" {
		w.Header().Set(nextHeader, span.Next)
	}
	return writeStream(a, w, r, func(ctx context.Context, out chan<- T) error {
		return deliverAll(ctx, out, page)
	}, show)
}
