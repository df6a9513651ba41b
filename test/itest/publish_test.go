package itest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/testkit"
)

// allShow reports the first gateway that answers a path with another text, or status.
func (c *Cluster) allShow(want string, paths ...string) error {
	for _, p := range c.running() {
		for _, path := range paths {
			body, err := p.Fetch(path)
			if string(body) != want && !strings.Contains(fmt.Sprint(err), "status "+want) {
				return fmt.Errorf("%s%s: %q, %v, want %s", p.Name, path, body, err, want)
			}
		}
	}
	return nil
}

// Once a command has returned, the very next request to any gateway has its effect. While a name
// changes, a visitor who has seen the next version never gets a file of the one before.
func TestPublishedEverywhereAtOnce(t *testing.T) {
	t.Parallel()
	cdn, hook := NewCDN(t)
	c := Start(t, "--config", settingsFile(t, fmt.Sprintf("gateway: {purge_url: %q, "+
		"purge_token_file: %q}", hook, settingsFile(t, cdnToken))))
	cdn.Serve(c.Peers)
	u, paths := c.shell(), []string{"/ipns/site/", "/ipns/site/a.css", "/ipns/site/js/b.js"}
	change := func(what, body, want string) {
		t.Helper()
		began, done := time.Now(), make(chan error, 1)
		go func() { _, err := c.Peers[1].post("/names/site", body); done <- err }()
		for i := 0; len(done) == 0; i++ {
			if got, _ := c.Peers[i%3].Fetch(paths[i/3%3]); string(got) == want {
				break
			}
		}
		c.must(nil, c.allShow(want, paths...))
		t.Logf("FIGURE %s: on all gateways after %v", what, time.Since(began))
		c.must(nil, <-done)
		Eventually(t, 30*time.Second, func() error {
			if status, got, _ := cdn.get(t, paths[1]); got != want && fmt.Sprint(status) != want {
				return fmt.Errorf("the CDN has %d %q, want %s", status, got, want)
			}
			return nil
		})
		t.Logf("FIGURE %s: in the CDN after %v", what, time.Since(began))
	}
	write := func(v string) {
		testkit.WriteTree(t, u.dir, map[string]string{"site/index.html": v, "site/a.css": v,
			"site/js/b.js": v})
	}
	write("one")
	u.must("publish", "site")
	c.must(nil, c.allShow("one", paths...))
	cdn.get(t, paths[1])
	write("two")
	two := cid.MustParse(strings.TrimSpace(u.must("add", "-q", "site")))
	change("publish", fmt.Sprintf(`{"cid": %q}`, two), "two")
	change("rollback", `{"return": "previous"}`, "one")

	forms := []string{"/ipfs/" + two.String() + "/a.css",
		"/ipfs/" + cid.NewCidV1(two.Type(), two.Hash()).String() + "/a.css"}
	c.must(nil, c.allShow("two", forms...))
	change("take down", `{"gone": true, "content": true}`, "410")
	c.must(nil, c.allShow("410", forms...))
	u.must("names", "up", "site")
	c.must(nil, c.allShow("two", forms...))
	c.must(nil, c.allShow("one", paths...))
	if purged := strings.Join(cdn.Purged(), " "); strings.Count(purged, "/ipns/site") < 2 {
		t.Errorf("purged: %s", purged)
	}
	u.must("names", "rm", "site")
	c.must(nil, c.allShow("404", paths...))
}

// runWorkflow runs the commands of the workflow in the docs for an event, and returns their output.
func runWorkflow(t *testing.T, cl *commandLine, values ...string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/operate/publish-from-ci.md")
	_, text, _ := strings.Cut(string(page), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	var workflow struct {
		Jobs map[string]struct {
			Env   map[string]string
			Steps []struct{ Run string }
		}
	}
	if err != nil || yaml.Unmarshal([]byte(text), &workflow) != nil {
		t.Fatalf("the page has no workflow: %v", err)
	}
	job, output := workflow.Jobs["publish"], ""
	env := append([]string{"GITHUB_STEP_SUMMARY=/dev/null"}, cl.env...)
	for name, value := range job.Env {
		env = append(env, name+"="+strings.NewReplacer(values...).Replace(value))
	}
	for _, step := range job.Steps {
		cmd := exec.Command("bash", "-eo", "pipefail", "-c", step.Run)
		cmd.Dir, cmd.Env = cl.dir, env
		out, err := cmd.CombinedOutput()
		if output += string(out); err != nil {
			t.Fatalf("%s: %v: %s", step.Run, err, out)
		}
	}
	return output
}

func TestPublishFromCI(t *testing.T) {
	t.Parallel()
	testkit.Program(t, "curl", "curl") // the workflow uses it
	c := startWithAdmin(t, "access: {tenants: true}", "--peers", "1")
	p, admin, runner := c.Peers[0], c.shell(), newUser(t)
	admin.env = append(admin.env, "UNDERLAY_TOKEN="+adminToken)
	token := strings.TrimSpace(admin.must("token", "create", "-q", "--scope=publish:my-site", "ci"))
	run := func(event, page string) string {
		testkit.WriteTree(t, runner.dir, map[string]string{"public/index.html": page,
			"public/_redirects": "/a /b\n/c /d 999\n", "public/_headers": "X-Early: 1\n"})
		return runWorkflow(t, runner, "${{ vars.UNDERLAY_API }}", p.REST,
			"${{ secrets.UNDERLAY_TOKEN }}", token,
			"${{ github.event_name == 'pull_request' }}", fmt.Sprint(event == "pull_request"))
	}
	if out := run("push", "one"); !strings.Contains(out, "_redirects, line 2") ||
		!strings.Contains(out, "_headers, line 1") {
		t.Errorf("the mistakes are not reported: %s", out)
	}
	run("pull_request", "draft") // the workflow compares the page behind the address
	c.must(nil, c.allShow("one", "/ipns/my-site/"))

	anna := strings.TrimSpace(admin.must("token", "create", "-q", "--scope=add,pin", "--max-pins=9",
		"anna"))
	if out := admin.run("", "names", "give", "my-site", "nobody"); out.code == 0 {
		t.Error("a name was handed over to an unknown account")
	}
	admin.must("names", "give", "my-site", "anna")
	run("push", "two")
	if _, self, _ := p.tryBody(http.MethodGet, "/access/self", anna); !strings.Contains(self,
		`"pins":3`) {
		t.Errorf("the owner does not pay for the three versions: %s", self)
	}

	runner.env = append(runner.env, "UNDERLAY_API="+p.REST, "UNDERLAY_TOKEN="+token)
	runner.must("names", "rollback", "my-site")
	for _, command := range []string{"publish --name=other public", "names ls", "names rm my-site",
		"names down my-site", "names set --host=a.test my-site", "names give my-site ci", "pin ls"} {
		if out := runner.run("", strings.Fields(command)...); !strings.Contains(out.stderr, "may only") {
			t.Errorf("%s: %+v", command, out)
		}
	}
	added := strings.TrimSpace(runner.must("add", "-q", "public/_headers"))
	if pin, err := p.Allocation(added); err != nil || pin.ExpireAt.IsZero() {
		t.Errorf("the token keeps content without the name: %+v, %v", pin, err)
	}
}

func TestPublishMistakes(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1")
	u := c.shell()
	for _, version := range []string{"one", "two", "three"} {
		testkit.WriteTree(t, u.dir, map[string]string{"r.txt": version, "r.pdf": "other"})
		u.must("publish", "r.txt")
	}
	if out := u.run("", "publish", "r.pdf"); !strings.Contains(out.stderr, "r shows r.txt") {
		t.Errorf("another file has replaced the name: %+v", out)
	}
	out := u.run("", "publish", "--name=new", "--title="+strings.Repeat("x", 300), "r.pdf")
	if pins, err := c.Peers[0].Allocations(); out.code == 0 || len(pins) != 3 {
		t.Errorf("got %d pins, %v after %+v, want a refusal that leaves 3", len(pins), err, out)
	}
	for _, want := range []string{"two", "one"} {
		u.must("names", "rollback", "r")
		c.must(nil, c.allShow(want, "/ipns/r"))
	}
}

func TestNamesInBackups(t *testing.T) {
	t.Parallel()
	from := Start(t, "--peers", "1")
	u := from.shell()
	for _, version := range []string{"one", "two"} {
		u.must("publish", "--name=Price list", InlineCID(version))
	}
	backup, err := from.Peers[0].Do(http.MethodGet, from.Peers[0].REST+"/backup")
	from.must(nil, err)
	secret, err := os.ReadFile(filepath.Join(from.Dir, "secret"))
	from.must(nil, err)
	dir := t.TempDir()
	testkit.WriteTree(t, dir, map[string]string{"secret": string(secret)})

	to := Start(t, "--peers", "1", "--dir", dir)
	to.must(nil, to.Peers[0].restore(backup, "?take-over=true"))
	to.must(nil, to.allShow("two", "/ipns/price-list"))
	u = to.shell()
	u.must("names", "rollback", "price-list")
	to.must(nil, to.allShow("one", "/ipns/price-list"))
	if history := u.must("names", "history"); !strings.Contains(history, "replaced Price list") {
		t.Errorf("the history is\n%s", history)
	}
	u.must("names", "rm", "price-list")
	if pins, err := to.Peers[0].Allocations(); err != nil || len(pins) != 0 {
		t.Errorf("the name has not got its claims back: %v, %v", pins, err)
	}
}
