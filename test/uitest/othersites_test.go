package uitest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// Neither pages of other sites nor names that users choose can act through the user's browser.
func TestOtherSites(t *testing.T) {
	t.Parallel()
	b := browser.Open(t, chromedp.Flag("host-resolver-rules", "MAP *.example 127.0.0.1"))
	dir := testkit.TempTree(t,
		map[string][]byte{"underlay.yaml": []byte("api: {hosts: [cluster.example]}")})
	c := itest.Start(t, "--peers", "1", "--config", filepath.Join(dir, "underlay.yaml"))
	step(b, "DNS rebinding", c, refusesReboundPages)
	step(b, "hostile names", c, escapesLiveEvents)
	step(b, "requests", c, refusesOtherSites) // last, because it closes the cluster
}

// refusesOtherSites checks that a page of another site cannot read or change the cluster, or show
// the console in a frame. This holds for an open cluster, and when an administrator is signed in.
func refusesOtherSites(b *browser.Tab, c *itest.Cluster) {
	t, p := b.T.(*testing.T), c.Peers[0]
	kept := itest.InlineCID("kept")
	if _, err := p.Do(http.MethodPost, "/pins/"+kept); err != nil {
		t.Fatal(err)
	}
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<!doctype html><title>another site</title><body></body>")
	}))
	t.Cleanup(other.Close)
	site := strings.Replace(other.URL, "127.0.0.1", "evil.example", 1)
	t.Run("open", func(t *testing.T) { tryFromAnotherSite(b.In(t), p, site, kept) })
	_, admin, err := p.MakeToken("administrator", `"admin"`)
	if err != nil {
		t.Fatal(err)
	}
	c.As(admin)
	b.SignIn("anybody", admin)
	b.Goto(p.API+"/ui/", wide, "light")
	if status := b.StatusOf("/ui/"); status != http.StatusOK {
		t.Fatalf("the administrator gets %d", status)
	}
	t.Run("signed in", func(t *testing.T) { tryFromAnotherSite(b.In(t), p, site, kept) })
	t.Run("planted cookie", func(t *testing.T) { plantSession(b.In(t), p, other.URL) })
}

// plantSession lets a page on another port set a reader's session. The administrator keeps hers.
func plantSession(b *browser.Tab, p *itest.Peer, site string) {
	_, reader, err := p.MakeToken("reader", `"read"`)
	if err != nil {
		b.T.Fatal(err)
	}
	b.Goto(p.API+"/ui/account", wide, "light")
	session := browser.Evaluate[string](b, fmt.Sprintf(`fetch(%q, {method: "POST", credentials: "omit",
		headers: {Authorization: "Bearer %s"}}).then(r => r.json()).then(r => r.token)`,
		"/token", reader))
	b.Goto(site, narrow, "light")
	browser.Evaluate[string](b, `document.cookie = "underlay_session=`+session+`; path=/ui"`)
	b.Goto(p.API+"/ui/account", wide, "light")
	says(b, live, "footer", "(admin)")
}

func tryFromAnotherSite(b *browser.Tab, p *itest.Peer, site, kept string) {
	t := b.T
	before := stateOf(t, p)
	fresh := itest.InlineCID("of another site")
	b.Goto(site, narrow, "light")
	for _, path := range []string{
		"/pins/" + fresh, "/api/v0/pin/add?arg=" + fresh, "/api/v0/pin/rm?arg=" + kept,
		"/api/v0/files/mkdir?arg=/evil", "/api/v0/key/gen?arg=evil",
		"/api/v0/shutdown", "/ui/pins/" + kept + "/unpin", "/ui/files/folder?name=evil", "/ui/add",
		"/access/tokens", "/restore", "/deny", "/token",
		"/psa/pins", "/ipfs/gc",
	} {
		read := browser.Evaluate[string](b, fmt.Sprintf(`(async (to, body) => {
			const tries = [];
			for (const enctype of ["application/x-www-form-urlencoded", "multipart/form-data", "text/plain"]) {
				const frame = Object.assign(document.createElement("iframe"), {name: "for " + enctype});
				const form = Object.assign(document.createElement("form"), {method: "post", action: to, enctype, target: frame.name});
				form.append(Object.assign(document.createElement("input"), {name: body, value: body}));
				document.body.append(frame, form);
				tries.push(new Promise(done => frame.onload = () => { frame.remove(); form.remove(); done("") }));
				form.submit();
			}
			for (const method of ["GET", "POST", "PUT", "DELETE"]) for (const mode of ["cors", "no-cors"])
				tries.push(fetch(to, {method, mode, credentials: "include", ...(method === "GET" ? {} : {body})}).then(r => r.text(), () => ""));
			return (await Promise.all(tries)).join("");
		})(%q, %q)`, p.API+path, `{"name": "evil", "scopes": ["admin"], "cid": "`+fresh+`"}`))
		if read != "" {
			t.Errorf("%s is read from another site: %s", path, read)
		}
	}
	frames := browser.Evaluate[bool](b, fmt.Sprintf(`new Promise(done => {
		const f = document.createElement("iframe");
		f.onload = () => {
			let reached = true
			try { reached = f.contentWindow.length >= 0 && f.contentDocument !== null } catch {}
			done(reached)
		}
		f.src = %q; document.body.append(f) })`, p.API+"/ui/"))
	if frames {
		t.Error("the page can look into the console in a frame")
	}
	if browser.Evaluate[bool](b, fmt.Sprintf(`new Promise(done => Object.assign(new Image(),
		{onload: () => done(true), onerror: () => done(false), src: %q}))`, p.API+"/ui/static/icon.svg")) {
		t.Error("the page can load a picture of the console")
	}
	if after := stateOf(t, p); after != before {
		t.Errorf("another site has changed\n%s\nto\n%s", before, after)
	}
}

// stateOf returns all state that such a page might change.
func stateOf(t testing.TB, p *itest.Peer) string {
	t.Helper()
	var state strings.Builder
	for _, path := range []string{"/allocations", "/access/tokens", "/deny"} {
		answer, err := p.Do(http.MethodGet, p.API+path)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		state.Write(answer)
	}
	for _, command := range []string{"files/stat?arg=/", "key/list"} {
		answer, err := p.Do(http.MethodPost, p.API+"/api/v0/"+command)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		state.Write(answer)
	}
	return state.String()
}

// hostile is a name that runs a script if a page does not escape it.
const hostile = `x"'><img src=x onerror=hit()><svg onload=hit()>{{7*7}}`

// escapesLiveEvents checks the names that a script adds to a page. The unit tests of the console
// check those that the server renders.
func escapesLiveEvents(b *browser.Tab, c *itest.Cluster) {
	p := c.Peers[0]
	rename(b.T, c, p, hostile)
	b.Goto(p.API+"/ui/events", wide, "light")
	says(b, live, "#stream", "New events appear here as they happen.")
	if _, err := p.Do(http.MethodPost, "/pins/"+itest.InlineCID("hostile")+"?name="+
		url.QueryEscape(hostile)); err != nil {
		b.T.Fatal(err)
	}
	says(b, live, `#events tr[data-kind="pinned"]`, hostile)
	says(b, live, `#events tr[data-kind="status"] [data-label="Peer"]`, hostile)
	counts(b, 0, 0, "[onerror], [onload], img[src=x]")
	const family = "👩\u200d👧"
	if _, err := p.Do(http.MethodPost, "/pins/"+itest.InlineCID("marks")+"?name="+
		url.QueryEscape(family+"invoice-\u202egnp.exe")); err != nil {
		b.T.Fatal(err)
	}
	says(b, live, `#events tr[data-kind="pinned"]`, family+"invoice-[U+202E]gnp.exe")
}

// rename restarts a peer with another name.
func rename(t testing.TB, c *itest.Cluster, p *itest.Peer, name string) {
	t.Helper()
	file := filepath.Join(c.Dir, p.Name, "underlay.yaml")
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	settings := make(map[string]any)
	if err := yaml.Unmarshal(raw, &settings); err != nil {
		t.Fatal(err)
	}
	settings["name"] = name
	if raw, err = yaml.Marshal(settings); err != nil {
		t.Fatal(err)
	}
	c.Stop(p)
	testkit.WriteFile(t, file, raw)
	c.Restart(p)
	c.AwaitReady(p)
}
