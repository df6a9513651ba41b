package pinservice

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// claimOp returns the operation that adds a claim with one date on the CID number n. The claim has
// its owner as the name.
func (r *rig) claimOp(owner string, n int) pinset.Op {
	r.t.Helper()
	entry, err := r.Local().Entry(r.t.Context(), pintest.Cid(n))
	testkit.Must(r.t, err)
	pin := clusterapi.PinWithOpts(entry.Cid, clusterapi.PinOptions{Name: "of " + owner,
		Metadata: map[string]string{"n": fmt.Sprint(n)}})
	pin.Timestamp = at(1_700_000_000, 0)
	return entry.With(pinset.Claim{Owner: owner, Pin: pin}).Op()
}

// Each caller sees only its own plain claims, with its own options.
func TestPlainClaimsAreListed(t *testing.T) {
	r := newRig(t)
	operator, admin := authz.Owner{}, authz.Owner{Name: "user admin"}
	ann := authz.Owner{Name: "user ann", Confined: true}
	tenant := authz.Owner{Name: "user bob", Confined: true, Tenant: true}
	for n, owners := range [][]string{
		{""}, {"", ann.Name, tenant.Name}, {ann.Name}, {authz.ForBucket + "b"}, {""},
	} {
		for _, owner := range owners {
			r.commit(r.claimOp(owner, n))
		}
	}
	r.post(pintest.Cid(4), "request")
	_, err := r.settle(authz.AsOperator(t.Context()))
	testkit.Must(t, err)
	r.cluster.becomes(pintest.Cid(4), pinstatus.Holder{Status: clusterapi.TrackerStatusPinning})
	if got := r.list(every); got.Count != 1 {
		t.Errorf("without the setting: got %+v, want only the request", got)
	}

	r.allPins = true
	cid := func(n int) string { return "cid=" + pintest.Cid(n).String() + "&" }
	for _, c := range []struct {
		who          authz.Owner
		params, want string
	}{
		{operator, every, "of ,of ,of ,request"},
		{operator, "", "of ,of ,request"}, // a request stays pinned
		{operator, "status=pinning", "of "},
		{operator, cid(2) + cid(3), ""},
		{operator, cid(4) + cid(4), "of ,request"},
		{operator, every + "after=2023-11-15T00:00:00Z", "request"},
		{operator, every + "before=2023-11-14T00:00:00Z", ""},
		{admin, every, "request"},
		{ann, "", "of user ann,of user ann"},
		{ann, `meta={"n":"1"}`, "of user ann"},
		{ann, `meta={"n":"0"}`, ""},
		{ann, "name=ANN&match=ipartial&" + cid(1), "of user ann"},
		{ann, "name=of user bob", ""},
		{tenant, every, "of user bob"},
	} {
		found := r.listAs(c.who, c.params)
		var names []string
		for _, s := range found.Results {
			names = append(names, s.Pin.Name)
		}
		slices.Sort(names)
		if got := strings.Join(names, ","); got != c.want || found.Count != len(names) {
			t.Errorf("%q, %s: got %q of %d, want %q", c.who.Name, c.params, got, found.Count, c.want)
		}
	}
}

func TestPlainClaimsAreReadOnly(t *testing.T) {
	r := newRig(t)
	r.commit(r.claimOp("", 0))
	r.commit(r.claimOp("user ann", 1))
	own, foreign := "/pins/"+pintest.Cid(0).String(), "/pins/"+pintest.Cid(1).String()
	body := fmt.Sprintf(`{"cid":%q}`, pintest.Cid(2))
	expect := func(path string, status int, methods ...string) {
		t.Helper()
		for _, method := range methods {
			a := r.ask(method, path, body)
			if a.code != status || status == http.StatusForbidden && !strings.Contains(a.body,
				"DELETE "+path+" of the REST API") {
				t.Errorf("%s %s: got %d %s, want %d", method, path, a.code, a.body, status)
			}
		}
	}
	expect(own, http.StatusNotFound, "GET", "POST", "DELETE")
	r.allPins = true
	expect(own, http.StatusForbidden, "POST", "DELETE")
	expect(foreign, http.StatusNotFound, "GET", "POST", "DELETE")

	got := want[PinStatus](t, r.ask("GET", own, ""), http.StatusOK)
	listed := r.list("").Results
	if len(listed) != 1 || fmt.Sprint(listed[0]) != fmt.Sprint(got) || "/pins/"+got.RequestID != own ||
		got.Status != statusPinned || got.Pin.Meta["n"] != "0" ||
		!strings.HasPrefix(got.Created, "2023-11-14T22:13:20.") {
		t.Errorf("got %+v and the list %+v, want the operator's pin in both", got, listed)
	}
	r.checkEmpty()
}

// Clients page by time. They see each of many pins with one date once, also with times in
// milliseconds, and while other pins of that date arrive.
func TestPagingOfOneDate(t *testing.T) {
	const pins = 2000
	r := newRig(t)
	r.allPins = true
	var ops []pinset.Op
	for n := range pins {
		ops = append(ops, r.claimOp("", n))
	}
	for batch := range slices.Chunk(ops, 500) {
		r.commit(batch...)
	}
	next := pins
	for _, c := range []struct {
		precision time.Duration
		limit     int
	}{{time.Nanosecond, 1000}, {time.Microsecond, 100}, {time.Millisecond, testkit.Scaled(50, 10)}} {
		seen := make(map[string]int)
		for before := ""; ; next++ {
			page := r.list(every + before + "limit=" + fmt.Sprint(c.limit))
			for _, id := range ids(page) {
				seen[id]++
			}
			if len(page.Results) == page.Count {
				break
			}
			last, err := time.Parse(time.RFC3339, page.Results[len(page.Results)-1].Created)
			testkit.Must(t, err)
			before = "before=" + url.QueryEscape(last.Truncate(c.precision).Format(time.RFC3339Nano)) + "&"
			r.commit(r.claimOp("", next))
		}
		for n := range pins {
			if times := seen[pintest.Cid(n).String()]; times != 1 {
				t.Fatalf("%+v: saw pin %d %d times, want once", c, n, times)
			}
		}
	}
}
