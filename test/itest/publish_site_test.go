package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// publishName runs publish, and returns the name afterwards.
func (cl *commandLine) publishName(args ...string) (n api.Name) {
	cl.t.Helper()
	out := cl.must(append([]string{"publish", "--json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &n); err != nil {
		cl.t.Fatalf("%s: %v", out, err)
	}
	return n
}

func testPublishAsksFirst(t *testing.T, c *Cluster) {
	u := c.shell()
	testkit.WriteTree(t, u.dir, map[string]string{"shop/dist/index.html": "shop",
		"blog/dist/index.html": "blog", "empty/.keep": ""})
	for _, step := range []struct{ typed, command, screen, live string }{
		{"", "publish shop/dist", "http://dist.ipns.localhost:", "shop"},
		{"n\n", "publish blog/dist", `the project "shop"`, "shop"},
		{"\n", "publish --name=dist empty", "nothing was changed", "shop"},
		{"", "publish --preview blog/dist", "http://preview-", "shop"},
		{"y\n", "publish blog/dist", "Publish anyway?", "blog"},
		{"", "publish --yes shop/dist", `the project "blog"`, "shop"},
	} {
		screen, _ := u.atATerminal("dumb", step.typed, step.command) // the screen shows an error
		if !strings.Contains(screen, step.screen) {
			t.Errorf("%s shows %q, want %q", step.command, screen, step.screen)
		}
		c.must(nil, c.allShow(step.live, "/ipns/dist/"))
	}

	// A script needs --yes for the result of a failed build, and cannot change the name by a preview.
	testkit.WriteTree(t, u.dir, map[string]string{"half/app.js": "app", "nothing.pdf": ""})
	emptyFolder := strings.TrimSpace(u.must("add", "-q", "empty"))
	for _, source := range []string{"empty", "half", "nothing.pdf", emptyFolder} {
		u.expect(1, "--yes", "publish", "--name=dist", source)
	}
	if u.publishName("--preview", "--spa", "blog/dist").SPA {
		t.Error("a preview has made the name a single-page app")
	}
	u.expect(2, "--title applies to all", "publish", "--preview", "--title=Blog", "blog/dist")
	c.must(nil, c.allShow("shop", "/ipns/dist/"))
	u.must("publish", "--yes", "--name=cleared", "empty")
	u.must("publish", "--name=cleared", "shop/dist")
	u.must("names", "down", "cleared")
	u.expect(1, "--yes", "names", "rollback", "cleared")
	u.must("names", "rollback", "--yes", "cleared")

	// Otherwise a script is only warned, and gets an address that any client can resolve.
	out := u.run("", "publish", "-q", "blog/dist")
	got, err := c.Peers[0].Do(http.MethodGet, strings.TrimSpace(out.stdout)+"index.html")
	if string(got) != "blog" || !strings.HasPrefix(out.stdout, "http://127.0.0.1:") ||
		!strings.Contains(out.stderr, "another name") {
		t.Errorf("a script gets %+v, and there %q, %v", out, got, err)
	}
	for _, step := range []struct {
		flag string
		want bool
	}{{"--spa", true}, {"--yes", true}, {"--spa=false", false}} {
		if n := u.publishName(step.flag, "blog/dist"); n.SPA != step.want {
			t.Errorf("after %s the setting is %t", step.flag, n.SPA)
		}
	}
	testkit.WriteTree(t, u.dir, map[string]string{"blog/dist/index.html": `<img src="/ipns/dist/a">`})
	if n := u.publishName("blog/dist"); n.LocalURL != "" || len(n.Warnings) > 0 {
		t.Errorf("a website for the gateway's path has the URL %q, and %v", n.LocalURL, n.Warnings)
	}
	u.must("names", "rm", "dist")
}

func TestPublishWithoutAnOrigin(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1", "--config", settingsFile(t, "gateway: {public_url: http://gw.test}"))
	u := c.shell()
	testkit.WriteTree(t, u.dir, map[string]string{"app/index.html": `<script src="/a.js"></script>`})
	out := u.run("", "publish", "app")
	if out.stdout != "http://gw.test/ipns/app/\n" || strings.Count(out.stderr, "--spa") != 1 ||
		strings.Count(out.stderr, "gateway.sites_domain") != 1 {
		t.Errorf("got %+v, want each warning once", out)
	}
}

// collectingProxy passes requests on to a balancer, and counts the bytes of their bodies. Before
// each request that may depend on an upload, all peers collect garbage.
func collectingProxy(t *testing.T, c *Cluster) (address string, sent *atomic.Int64) {
	balancer, err := url.Parse(c.Balance().REST)
	c.must(nil, err)
	sent = new(atomic.Int64)
	forward := httputil.NewSingleHostReverseProxy(balancer)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil && r.Method == http.MethodPost {
			_, err = c.Peers[0].Do(http.MethodPost, c.Peers[0].REST+"/ipfs/gc")
		}
		if err != nil {
			t.Error(err)
		}
		sent.Add(int64(len(body)))
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL, sent
}

// Most peers that receive a change hold nothing of the version before it.
func TestPublishSendsOnlyChanges(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "access: {tenants: true}", "--peers", "5", "--copies", "2")
	admin, u := c.shell(), newUser(t)
	admin.env = append(admin.env, "UNDERLAY_TOKEN="+adminToken)
	token := admin.must("token", "create", "-q", "--scope=publish:site", "--max-bytes=8MiB", "ci")
	apiAddr, sent := collectingProxy(t, c)
	u.env = append(u.env, "UNDERLAY_API="+apiAddr, "UNDERLAY_TOKEN="+strings.TrimSpace(token))
	video := testkit.RandomBytes(1 << 20)
	site := map[string][]byte{"site/video": video, "site/empty": nil, "site/a b+c%20é": []byte("a")}
	for i := range 1000 { // long names make the folder sharded
		site[fmt.Sprintf("site/many/%0240d", i)] = nil
	}
	testkit.WriteTree(t, u.dir, site)
	if out := u.run("", "publish", "--spa", "site"); out.code != 0 || out.stderr != "" {
		t.Fatalf("the first version: %+v", out)
	}

	var n api.Name
	for _, path := range []string{"index.html", fmt.Sprintf("many/%0240d", 7), "new/page.html"} {
		testkit.WriteTree(t, u.dir, map[string]string{"site/" + path: path})
		sent.Store(0)
		n = u.publishName("site")
		if sent.Load() > 100<<10 {
			t.Errorf("a change of %.20s has sent %d bytes", path, sent.Load())
		}
		c.must(nil, c.Peers[0].PinnedOn(n.Current().Cid, 2))
		c.must(nil, c.allShow(path, "/ipns/site/"+path))
	}
	c.must(nil, c.allShow(string(video), "/ipns/site/video"))
	if again := u.publishName("site"); len(again.Versions) != len(n.Versions) {
		t.Errorf("the same files have made the versions %+v", again.Versions)
	}
	full := admin.must("add", "-q", "--no-pin", "--cid-version=1", u.dir+"/site")
	if strings.TrimSpace(full) != n.Current().Cid {
		t.Errorf("a full upload gives %s, the changes %s", full, n.Current().Cid)
	}

	// The quota counts whole versions, however little was sent.
	testkit.WriteTree(t, u.dir, map[string][]byte{"site/more": testkit.RandomBytes(5 << 19)})
	if out := u.run("", "publish", "site"); out.code == 0 || !strings.Contains(out.stderr, "quota") {
		t.Errorf("beyond the quota: %+v", out)
	}
	otherTenantSeesNoBase(t, c, n.Current().Cid)
}

// otherTenantSeesNoBase checks that a version of the name "site" looks like missing content.
func otherTenantSeesNoBase(t *testing.T, c *Cluster, base string) {
	p := c.Peers[0]
	c.As(mustToken(t, p, `"add", "pin"`))
	defer c.As(adminToken)
	_, err := p.Do(http.MethodGet, p.REST+"/names/site/blocks")
	if !strings.Contains(fmt.Sprint(err), "status 404") {
		t.Errorf("the blocks of another tenant's name: %v", err)
	}
	for _, base := range []string{base, InlineCID("not pinned")} {
		err := p.restAdd("format=car-changes&base="+base, testkit.TextCAR("a change"))
		if !strings.Contains(fmt.Sprint(err), "status 409") {
			t.Errorf("an upload with the base %s: %v", base, err)
		}
	}
}
