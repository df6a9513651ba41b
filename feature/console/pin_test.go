package console_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/testkit"
)

// Names and metadata of pins are escaped.
func TestPinsAreShownAsText(t *testing.T) {
	f := somePins(1)
	f.all[0].Name, f.all[0].Metadata = script, map[string]string{script: script, "third": "0"}
	f.status[f.all[0].Cid] = clusterapi.TrackerStatusPinError
	c := newConsole(t, &fake{pins: f})
	path := "/ui/pins/" + f.all[0].Cid.String()
	for path, times := range map[string]int{
		"/ui/pins": 2, path: 5, path + "/unpin": 1, "/ui/pins?q=" + url.QueryEscape(script): 1,
	} {
		w := get(c, path)
		page := w.Body.String()
		if w.Code != http.StatusOK || strings.Contains(page, "<script src=//") ||
			strings.Contains(page, "<!--") {
			t.Errorf("%s: %d, a name has become markup:\n%s", path, w.Code, page)
		}
		if n := strings.Count(page, "&lt;script src=//evil.example&gt;"); n < times {
			t.Errorf("%s shows it %d times, want %d:\n%s", path, n, times, page)
		}
	}
}

// The next page confirms each change of a pin.
func TestPinIsChanged(t *testing.T) {
	f := somePins(1)
	c := newConsole(t, &fake{pins: f})
	id := f.all[0].Cid.String()
	path := "/ui/pins/" + id
	for what, sent := range map[string]struct {
		form        url.Values
		to, at, did string
	}{
		"change": {
			url.Values{"revision": {"1"}, "name": {"new & old"}, "copies": {"-1"},
				"peer": {peerID}, "expires": {"2099-01-31T12:00"}, "key": {"a", " ", "third"},
				"value": {"b", "", ""}},
			path, path + "?done=changed", "repin " + id + ` "new & old" -1--1 [` + peerID +
				"] 2099-01-31 12:00:00 map[a:b third:]",
		},
		"recover": {nil, path + "/recover", path + "?done=recovered", "recover " + id},
		"unpin": {url.Values{"revision": {"1"}}, path + "/unpin", "/ui/pins?done=remove&undo=removal1",
			"removal of 1: even 0000; remove " + id + " in removal1"},
		"undo": {url.Values{"id": {"removal1"}}, "/ui/pins/undo", "/ui/pins?done=undone&n=3",
			"undo removal1"},
		"pin by CID": {url.Values{"cid": {"ipfs://" + id}, "project": {"p"}}, "/ui/pins",
			path + "?done=pinned", "pin /ipfs/" + id + ` "" map[project:p]`},
		"address": {url.Values{"address": {"/ip4/192.0.2.7/tcp/4001/p2p/" + peerID}},
			path + "/address", path + "?done=address", "repin " + id +
				` "even 0000" -1--1 [] 0001-01-01 00:00:00 map[third:0]; recover ` + id},
	} {
		f.asked = nil
		w := postForm(c, sent.to, sent.form)
		if w.Code != http.StatusSeeOther || w.Header().Get("Location") != sent.at ||
			strings.Join(f.asked, "; ") != sent.did {
			t.Errorf("%s: %d to %q, and did %q, want %q", what, w.Code, w.Header().Get("Location"),
				f.asked, sent.did)
		}
		if page := get(c, sent.at).Body.String(); !strings.Contains(page,
			`class="notice fine" role="status"`) {
			t.Errorf("%s: the page does not confirm the change:\n%s", what, page)
		}
	}
}

// A failed form shows its error and the user's input, and changes nothing.
func TestPinIsNotChanged(t *testing.T) {
	f := somePins(1)
	c := newConsole(t, &fake{pins: f})
	id := f.all[0].Cid
	path := "/ui/pins/" + id.String()
	form := func(name, value string) url.Values {
		v := url.Values{"revision": {"1"}, "name": {"typed"}, "copies": {"1-2"}, "key": {""}}
		if v.Set(name, value); value == "" {
			v.Del(name)
		}
		return v
	}
	for what, sent := range map[string]struct {
		form   url.Values
		fails  error
		status int
		says   string
	}{
		"replication": {form("copies", "3-2"), nil, 400, "replication-min 3 is larger than " +
			"replication-max 2"},
		"no copies":           {form("copies", ""), nil, 400, "reload the page"},
		"no labels":           {form("key", ""), nil, 400, "reload the page"},
		"not a number":        {form("copies", "many"), nil, 400, "is not a number of copies"},
		"a time in the past":  {form("expires", "2001-01-31T12:00"), nil, 400, "is in the past"},
		"not a time":          {form("expires", "soon"), nil, 400, "must be a time such as"},
		"not a peer":          {form("peer", "nobody"), nil, 400, "peer ID"},
		"a name that is long": {form("name", strings.Repeat("typed", 1000)), nil, 400, "at most 4096"},
		"changed meanwhile":   {form("revision", "7"), nil, 409, "Another user has changed this pin"},
		"the leader is lost": {form("name", "typed"), consensus.ErrNoLeader, 503,
			"Nothing was changed: "},
		"the outcome is unknown": {form("name", "typed"), consensus.ErrUnknownOutcome, 504,
			"may or may not have been saved"},
		"no revision": {form("revision", ""), nil, 400, "no valid revision"},
	} {
		f.fails, f.asked = sent.fails, nil
		w := postForm(c, path, sent.form)
		page := w.Body.String()
		if w.Code != sent.status || !strings.Contains(page, sent.says) || sent.fails == nil &&
			len(f.asked) > 0 {
			t.Errorf("%s: %d %s, did %q", what, w.Code, page, f.asked)
		}
		if what != "no revision" && !strings.Contains(page, `name="name" value="typed`) {
			t.Errorf("%s: the user's input is lost:\n%s", what, page)
		}
	}
	f.fails, f.asked, f.revisions[id] = nil, nil, 2
	if w := postForm(c, path+"/unpin", url.Values{"revision": {"1"}}); w.Code != http.StatusConflict ||
		len(f.asked) > 0 || !strings.Contains(w.Body.String(), `name="revision" value="2"`) {
		t.Errorf("unpin of a pin that was changed: %d %s", w.Code, w.Body)
	}
	f.fails = consensus.ErrNoLeader
	if w := postForm(c, path+"/recover", nil); w.Code != http.StatusServiceUnavailable ||
		!strings.Contains(w.Body.String(), "Nothing was changed: ") {
		t.Errorf("recovery without a leader: %d %s", w.Code, w.Body)
	}
	r := newRequest(http.MethodPost, path+"/unpin", strings.NewReader("revision=2"))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	w := httptest.NewRecorder()
	if c.ServeHTTP(w, r); w.Code != http.StatusForbidden {
		t.Errorf("unpin for another site: %d", w.Code)
	}
}

// Without a leader, the pages show the last known state and a warning.
func TestPinsWithoutLeader(t *testing.T) {
	f := somePins(1)
	led := newConsole(t, &fake{pins: f, overview: api.Overview{Leader: "x"}})
	c := newConsole(t, &fake{pins: f, overview: api.Overview{Peers: []api.PeerOverview{{}}}})
	for _, path := range []string{"/ui/pins", "/ui/pins/" + f.all[0].Cid.String()} {
		if page := get(c, path).Body.String(); !strings.Contains(page, "There is no leader, so") {
			t.Errorf("%s has no warning", path)
		}
		if page := get(led, path).Body.String(); strings.Contains(page, "There is no leader, so") {
			t.Errorf("%s has a warning despite a leader", path)
		}
	}
}

// The page of a pin shows all its options.
func TestPinDetails(t *testing.T) {
	f := somePins(2)
	source, err := clusterapi.NewMultiaddr("/ip4/192.0.2.7/tcp/4001/p2p/" + peerID)
	testkit.Must(t, err)
	p := &f.all[0]
	p.Timestamp, p.ExpireAt = noon().Add(-time.Hour), noon().Add(2*time.Hour)
	p.Origins, p.PinUpdate = []clusterapi.Multiaddr{source}, f.all[1].Cid
	p.ReplicationFactorMin, p.ReplicationFactorMax = 1, 2
	p.Allocations = clusterapi.StringsToPeers([]string{peerID})
	p.UserAllocations, f.status[p.Cid] = p.Allocations, clusterapi.TrackerStatusPinning
	c := newConsole(t, &fake{pins: f, overview: api.Overview{At: noon()}})
	page := get(c, "/ui/pins/"+p.Cid.String()).Body.String()
	wantParts(t, page, "kept until 2026-03-11 14:00:00 UTC (in 2h)", "0 blocks, 0 B of 5.0",
		"1h ago, at 2026-03-11 11:00:00 UTC", source.String(), f.all[1].Cid.String(), "1 to 2 peers: ",
		`value="1-2" selected`, `value="2026-03-11T14:00:00"`, peerID+`" checked`, "recursive")
	f.fetched.Bytes = 1
	page = get(c, "/ui/pins/"+p.Cid.String()).Body.String()
	if !strings.Contains(page, `<svg class="bar"`) {
		t.Errorf("a partly fetched pin has no progress bar:\n%s", page)
	}
}

// The root of a partial mirror is a direct pin, whose page must not promise the whole content.
func TestDirectPinKeepsOnlyItsRoot(t *testing.T) {
	f := somePins(2)
	f.all[0].Mode, f.all[0].MaxDepth = clusterapi.PinModeDirect, 0
	c := newConsole(t, &fake{pins: f})
	for i, pin := range f.all {
		page := get(c, "/ui/pins/"+pin.Cid.String()).Body.String()
		if says := strings.Contains(page, "keeps only the root block"); says != (i == 0) {
			t.Errorf("the page of a %s pin says that it keeps only its root: %t", pin.Mode, says)
		}
	}
}
