package console_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/console"
)

// No page lets a name reverse its own text. Form fields keep the name as it is.
func TestInvisibleCharactersOnAllPages(t *testing.T) {
	const name, shown = "invoice-\u202egnp.exe", "invoice-[U+202E]gnp.exe"
	f := past()
	f.pins = somePins(1)
	pin := &f.pins.all[0]
	pin.Name, pin.Metadata = name, map[string]string{name: name}
	f.pins.status[pin.Cid] = clusterapi.TrackerStatusPinning
	f.overview.Peers[0].Name = name
	f.recent = []api.Event{{Type: api.EventPinned, Cid: "cid", Name: name, By: name, At: noon()}}
	f.audit = []api.AuditEntry{{Detail: name, Account: name}}
	f.settings = []console.Setting{{Path: "name", Value: name}}
	c := newConsole(t, f)
	refused := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		console.Dialect(accounts.Private)(w, r, http.StatusForbidden, errors.New(name))
	})
	fields := regexp.MustCompile(` value="[^"]*"|(?s)<textarea.*?</textarea>`)
	check := func(path string, w *httptest.ResponseRecorder) {
		page := strings.ReplaceAll(fields.ReplaceAllString(w.Body.String(), ""), "&#43;", "+")
		if at := strings.Index(page, "\u202e"); at >= 0 {
			t.Errorf("%s has the mark after %q", path, page[max(0, at-60):at])
		} else if !strings.Contains(page, shown) {
			t.Errorf("%s does not show the name: %d", path, w.Code)
		}
	}
	own := "/ui/pins/" + pin.Cid.String()
	for _, path := range []string{"/ui/", "/ui/pins", own, own + "/unpin", "/ui/history", "/ui/events",
		"/ui/admin/audit", "/ui/admin/settings", "/ui/pins?q=" + url.QueryEscape(name)} {
		check(path, get(c, path))
	}
	check("a refusal", get(refused, "/ui/"))
	if page := get(c, own).Body.String(); !strings.Contains(page, ` value="`+name+`"`) {
		t.Error("the form would rename the pin")
	}
}
