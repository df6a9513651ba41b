package pinservice

import (
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// fill stores requests with these times, and returns their identifiers, newest first.
func (r *rig) fill(times ...time.Time) []string {
	r.t.Helper()
	var made []request
	for n, at := range times {
		made = append(made,
			request{id: newRequestID(at), pin: Pin{Cid: cidOf(r.t, n), Name: fmt.Sprint("request ", n)}})
	}
	err := r.change(authz.AsOperator(r.t.Context()), func(d *draft) error {
		for _, m := range made {
			if err := d.add(m); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	slices.SortFunc(made, func(a, b request) int { return int(b.id.time - a.id.time) })
	var ids []string
	for _, m := range made {
		ids = append(ids, m.id.String())
	}
	return ids
}

// Clients that page by the time of the last request see every request once, in order, also with
// times in milliseconds.
func TestPaging(t *testing.T) {
	r := newRig(t)
	var times []time.Time
	for n := range 40 { // up to ten in one millisecond
		times = append(times, at(1_800_000_000, int64(n/10)*2_000_000+int64(n%10)*7_000))
	}
	all := r.fill(times...)
	for precision, limits := range map[time.Duration][]int{
		time.Nanosecond: {1, 3, 10, 39, 40, 1000}, time.Millisecond: {10, 15, 39, 40, 1000},
	} {
		for _, limit := range limits {
			var seen []string
			for before := ""; ; {
				page := r.list(every + before + "limit=" + fmt.Sprint(limit))
				if page.Count != len(all)-len(seen) || len(page.Results) > limit {
					t.Fatalf("%s, limit %d: %d of %d after %d", precision, limit, len(page.Results),
						page.Count, len(seen))
				}
				seen = append(seen, ids(page)...)
				if len(page.Results) == page.Count {
					break
				}
				last, err := time.Parse(time.RFC3339, page.Results[len(page.Results)-1].Created)
				if err != nil {
					t.Fatal(err)
				}
				before = "before=" + url.QueryEscape(last.Truncate(precision).Format(time.RFC3339Nano)) + "&"
			}
			if !slices.Equal(seen, all) {
				t.Errorf("%s, limit %d: saw %d requests, want %d:\n%q\nwant\n%q", precision, limit, len(seen),
					len(all), seen, all)
			}
		}
	}
}

// Helia asks for the requests after the last one that it has seen, in milliseconds, until it gets
// none.
func TestAfterInMilliseconds(t *testing.T) {
	r := newRig(t)
	r.fill(at(5, 1_000), at(5, 999_000), at(5, 1_000_000), at(5, 1_001_000))
	for seconds, want := range map[string]int{
		"05.000Z": 2, "05.001Z": 0, "05,000Z": 2, "05.000-00:00": 2, "04.999Z": 4,
		"05Z": 4, "05.00Z": 4, "05.0000Z": 4, "05.001000Z": 1,
	} {
		if got := r.list("after=1970-01-01T00:00:" + seconds); got.Count != want {
			t.Errorf("after %s: %d requests, want %d", seconds, got.Count, want)
		}
	}
}

// Requests must match all filters. The count is that of all pages.
func TestFilters(t *testing.T) {
	r := newRig(t)
	for n := range 12 {
		r.ask("POST", "/pins", fmt.Sprintf(`{"cid":%q,"name":"file %d","meta":{"odd":"%t","n":"%d"}}`,
			cidOf(t, n), n, n%2 == 1, n))
	}
	r.cluster.becomes(cidOf(t, 3), pinstatus.Holder{Status: clusterapi.TrackerStatusPinning})
	r.cluster.becomes(cidOf(t, 4), pinstatus.Holder{Status: clusterapi.TrackerStatusPinQueued})
	r.cluster.becomes(cidOf(t, 5), pinstatus.Holder{Status: clusterapi.TrackerStatusPinError,
		Error: "nobody has it"})
	second := r.list(every + "limit=1000").Results[10] // "file 1"
	for _, settled := range []bool{false, true} {
		if settled {
			if _, err := r.settle(authz.AsOperator(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
		for query, want := range map[string]int{
			every: 12, "": 9, "status=pinned": 9, "status=pinning": 1, "status=queued": 1,
			"status=failed":         1,
			"status=pinning,failed": 2, "name=file": 0, "name=FILE&match=ipartial": 12,
			"name=file&match=partial&status=queued": 1,
			`meta={"odd":"true"}`:                   6, `meta={"odd":"true","n":"3"}`: 1,
			`meta={"odd":"true"}&status=pinned`: 4, `meta={"none":""}`: 0,
			"meta[odd]=true": 6, "meta[odd]=true&meta[n]=3": 1, "meta[odd]=": 0, "meta[key]=a": 0,
			`meta={"odd":"true"}&meta[n]=2`: 0,
			"meta={}":                       12,
			"cid=" + cidOf(t, 1).String():   1,
			"cid=" + cidOf(t, 99).String():  0,
			"cid=" + cidOf(t, 1).String() + "," + cidOf(t, 4).String():                    2,
			"cid=" + cidOf(t, 1).String() + "," + cidOf(t, 4).String() + "&status=pinned": 1,
			every + "after=" + second.Created:                                             10,
			every + "before=" + second.Created:                                            1,
			"cid=" + cidOf(t, 1).String() + "&before=" + second.Created:                   0,
			"cid=" + cidOf(t, 0).String() + "&before=" + second.Created:                   1,
		} {
			values := mustValues(t, query)
			values.Set("limit", "1")
			if got := r.list(values.Encode()); got.Count != want || len(got.Results) != min(want, 1) {
				t.Errorf("settled %t, %s: %d match and %d are shown, want %d", settled, query, got.Count,
					len(got.Results), want)
			}
		}
	}
}

// The peers are only queried about CIDs that are not known to be held.
func TestWhatIsHeldIsNotAskedAgain(t *testing.T) {
	r := newRig(t)
	for n := range 10 {
		r.post(cidOf(t, n), "")
	}
	r.cluster.becomes(cidOf(t, 3), pinstatus.Holder{Status: clusterapi.TrackerStatusPinning})
	before := r.cluster.queries()
	if got := r.list(""); got.Count != 9 || r.cluster.queries() != before+10 {
		t.Errorf("%d are pinned, %d queries", got.Count, r.cluster.queries()-before)
	}
	if _, err := r.settle(authz.AsOperator(t.Context())); err != nil {
		t.Fatal(err)
	}
	before = r.cluster.queries()
	if got := r.list(""); got.Count != 9 || r.cluster.queries() != before+1 {
		t.Errorf("later %d are pinned, %d queries", got.Count, r.cluster.queries()-before)
	}
}
