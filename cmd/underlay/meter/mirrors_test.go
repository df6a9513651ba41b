package meter

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
)

func TestMirrorsAreShownToAllButTenants(t *testing.T) {
	m, scrape := newMeter(t)
	art := api.Mirror{Name: "art", Max: 4, Refreshed: time.Unix(5, 0)}
	art.Held.Bytes, art.Missing.Bytes, art.Dropped.Bytes = 1, 2, 3
	m.WatchMirrors(func() ([]api.Mirror, error) {
		return []api.Mirror{art, {Name: "new", State: api.MirrorRefreshing, Problem: "gone"}}, nil
	})
	for _, owner := range []authz.Owner{{}, {Name: "anna", Confined: true, Tenant: true}} {
		w := httptest.NewRecorder()
		ctx := authz.WithOwner(t.Context(), owner)
		scrape.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "/metrics", nil))
		for _, series := range []string{
			`held_bytes{mirror="art"} 1`, `missing_bytes{mirror="art"} 2`,
			`dropped_bytes{mirror="art"} 3`, `limit_bytes{mirror="art"} 4`,
			`refresh_timestamp_seconds{mirror="art"} 5`, `refresh_timestamp_seconds{mirror="new"} 0`,
			`failing{mirror="art"} 0`, `failing{mirror="new"} 1`,
		} {
			if shown := strings.Contains(w.Body.String(), series+"\n"); shown == owner.Tenant {
				t.Errorf("%+v sees %s: %t", owner, series, shown)
			}
		}
	}
}
