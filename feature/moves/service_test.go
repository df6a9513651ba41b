package moves

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
)

func TestPagesWithEqualTimes(t *testing.T) {
	const page = 3
	for name, c := range map[string]struct {
		ages   []int
		unseen int
	}{
		"none":             {},
		"all differ":       {ages: []int{1, 2, 3, 4, 5, 6, 7}},
		"across each edge": {ages: []int{1, 2, 3, 3, 4, 4, 5, 5}},
		"a whole page":     {ages: []int{1, 2, 2, 2, 3}},
		"more than a page": {ages: []int{1, 2, 2, 2, 2, 2, 3}, unseen: 2},
	} {
		for _, tick := range []time.Duration{time.Second, time.Millisecond, time.Nanosecond} {
			got := make(map[string]int)
			unseen, err := eachRequest(func(before time.Time) (p servicePage, _ error) {
				for i, age := range c.ages {
					at := time.Unix(1e9, 0).Add(time.Duration(3-age) * tick)
					if before.IsZero() || at.Before(before.Truncate(tick)) {
						p.Results = append(p.Results, serviceRequest{RequestID: fmt.Sprint(i),
							Created: serviceTime{at}})
					}
				}
				p.Count, p.Results = new(len(p.Results)), p.Results[:min(page, len(p.Results))]
				return p, nil
			}, func(s serviceRequest) error {
				if got[s.RequestID]++; got[s.RequestID] > 1 {
					return fmt.Errorf("got request %s twice", s.RequestID)
				}
				return nil
			})
			if err != nil || unseen != c.unseen || len(got) != len(c.ages)-c.unseen {
				t.Errorf("%s, times in %s: got %v, %d unseen, %v", name, tick, got, unseen, err)
			}
		}
	}
}

// The service allows only small pages, and its proxy fails once.
func adoptService(t *testing.T, r *rig) {
	first, second := r.addText(t, "first request"), r.addText(t, "second request")
	request := func(id, created, c string) string {
		return fmt.Sprintf(`{"requestid":%q,"status":"pinned","created":%q,`+
			`"pin":{"cid":%q,"name":%[1]q,"meta":{"size":1}}}`, id, created, c)
	}
	var failed atomic.Bool
	url := serveHTTP(t, func(w http.ResponseWriter, req *http.Request) {
		switch {
		case req.URL.Path != "/psa/pins" || req.Header.Get("Authorization") != "Bearer secret":
			w.WriteHeader(http.StatusUnauthorized)
		case req.FormValue("limit") != "100":
			w.WriteHeader(http.StatusBadRequest)
		case req.FormValue("before") == "":
			fmt.Fprintf(w, `{"count":4,"results":[%s,%s]}`, request("new", "2026-03-01T00:00:00Z", second),
				request("bad", "2026-02-01T00:00:00Z", "no CID"))
		case !failed.Swap(true):
			w.WriteHeader(http.StatusBadGateway)
		default:
			fmt.Fprintf(w, `{"count":1,"results":[%s]}`, request("old", "2026-01-01T00:00:00Z", first))
		}
	})
	done := r.expect(t, api.MoveRequest{From: url + "/psa/pins", Token: "secret"},
		counts{pins: 2, refused: 2})
	contains(t, done.Problems, "request bad", "1 pins", "no page has them")
	pin := r.pinned(t, first)
	created := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	if pin.Name != "old" || pin.Metadata["size"] != "1" || !pin.Timestamp.Equal(created) {
		t.Errorf("got %+v from %s, want the name, metadata and date of the request", pin.PinOptions,
			pin.Timestamp)
	}
}

func refuseFailingServices(t *testing.T, r *rig) {
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{401, `{"error":{"reason":"UNAUTHORIZED","details":"token expired"}}`, ": token expired"},
		{200, `{"status":"ok"}`, "like a pinning service; for an IPFS Cluster, add --kind cluster"},
		{200, `<html>`, "read the answer"},
		{200, `{"count":1,"results":[{"created":"lately"}]}`, `created: "lately"`},
	} {
		url := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		})
		got := r.finish(t, api.MoveRequest{From: url, Token: "secret"})
		if got.State != api.MoveFailed || !strings.Contains(got.Error, c.want) {
			t.Errorf("%s: the move is %s with %q, want %q", c.body, got.State, got.Error, c.want)
		}
	}
}
