package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipld/go-ipld-prime/datamodel"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/fault"
)

// as sends all requests on behalf of an account.
func as(who authz.Owner, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(authz.WithOwner(r.Context(), who)))
	})
}

// A pin offers only the actions that would change it. The others are refused before an upload.
func TestPinsOfOthers(t *testing.T) {
	bob, admin := authz.Owner{Name: "user bob", Confined: true}, authz.Owner{Name: "user ada"}
	for _, test := range []struct {
		who            authz.Owner
		owner, belongs string
		removes        bool
	}{
		{bob, "user bob", "", true}, {admin, "user ann", "", true},
		{bob, "user ann", "ann; ask ann", false}, {bob, "", "cluster; ask an administrator", false},
		{admin, "bucket 1", "a bucket", false}, {admin, "name k", "a published name", false},
		{admin, "request 1", "a request of the pinning service", true},
	} {
		f := &fake{pins: somePins(1)}
		f.pins.owner, f.pins.stays = test.owner, !test.removes
		if authz.IsResource(test.owner) {
			f.pins.resource = test.belongs
		}
		c, path := as(test.who, newConsole(t, f)), "/ui/pins/"+f.pins.all[0].Cid.String()
		page, edits := get(c, path).Body.String(), test.belongs == ""
		for part, want := range map[string]bool{`id="change"`: edits, `id="replace"`: edits,
			`id="unpin"`: test.removes, "belongs to " + test.belongs: !edits} {
			if strings.Contains(page, part) != want {
				t.Errorf("%+v: the page has %s: %t", test, part, !want)
			}
		}
		if edits {
			continue
		}
		kind, body := form(sent{field: "file", name: "f", content: "x"})
		if w := post(c, path+"/replace", kind, body); w.Code != http.StatusForbidden ||
			len(f.adder.added) > 0 {
			t.Errorf("%+v: replace: %d, added %q", test, w.Code, f.adder.added)
		}
		f.pins.fails = fault.Errorf(http.StatusForbidden, "somebody else")
		w := postForm(c, "/ui/pins/selected", url.Values{"do": {"extend"}, "expires": {"7d"},
			"cid": {f.pins.all[0].Cid.String()}})
		if !strings.Contains(w.Body.String(), "belongs to "+test.belongs) {
			t.Errorf("%+v: expiry: %d %s", test, w.Code, w.Body)
		}
	}
}

// Errors say in plain words what has happened, and claim no success.
func TestFailuresAreExplained(t *testing.T) {
	f := &fake{pins: somePins(1)}
	c, id := newConsole(t, f), f.pins.all[0].Cid.String()
	for _, test := range []struct {
		path      string
		form      url.Values
		fails     error
		says, not string
	}{
		{"/selected", url.Values{"do": {"remove"}, "cid": {id}}, state.ErrNotFound,
			"is not pinned</span></div>", "Removed 1"},
		{"", url.Values{"cid": {"/ipfs/bafkqaaa/x"}}, datamodel.ErrWrongKind{},
			"a part of it is not a folder.", "wrong kind"},
		{"", url.Values{"cid": {id}}, fmt.Errorf("commit pin: %w", &consensus.QuotaError{}),
			"Not enough room", "ommit pin"},
		{"/bafkqaaa/name", nil, nil, "bafkqaaa is not pinned.", "Bafk"},
		{"/undo", nil, fault.Errorf(http.StatusConflict, "bk1: no"), "bk1: no.", "Bk1"},
	} {
		f.pins.fails = test.fails
		page := postForm(c, "/ui/pins"+test.path, test.form).Body.String()
		if !strings.Contains(page, test.says) || strings.Contains(page, test.not) {
			t.Errorf("%+v: %s", test, page)
		}
	}
	f.pins.all, f.adder.fails = append(f.pins.all, examplePin(t)), &consensus.QuotaError{}
	kind, body := form(sent{field: "file", name: "first", content: "x"})
	if page := post(c, "/ui/add", kind, body).Body.String(); strings.Contains(page, "not pinned") ||
		!strings.Contains(page, "<bdi>first</bdi>") {
		t.Errorf("a file that was pinned before the failure: %s", page)
	}
}

func TestTenantsSeeTheirPages(t *testing.T) {
	c := as(authz.Owner{Name: "user bob", Confined: true, Tenant: true}, newConsole(t, &fake{}))
	page := get(c, "/ui/account").Body.String()
	if !strings.Contains(page, `"/ui/buckets"`) || strings.Contains(page, `"/ui/pins"`) ||
		strings.Contains(page, `"/ui/add"`) {
		t.Error(page)
	}
}
