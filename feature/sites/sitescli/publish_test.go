package sitescli

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/test/testkit"
)

func TestProjectOf(t *testing.T) {
	dir := testkit.TempTree(t, map[string]string{"work/package.json": `{"name":"shop"}`,
		"work/dist/app/browser/a": "", "work/blog/package.json": `{"private":true}`,
		"work/blog/public/a": "", "notes/dist/a": "", "notes/holiday/a": ""})
	for _, args := range [][]string{{"init", "-q"},
		{"remote", "add", "origin", "https://ci:password@git.test/team/weblog.git/"}} {
		git := exec.Command(testkit.Program(t, "git", "git"), args...)
		git.Dir = filepath.Join(dir, "work", "blog")
		if out, err := git.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
	}
	for _, c := range []struct {
		folder  string
		unnamed bool
		want    string
	}{
		{"work/dist", true, "shop"},
		{"work/dist/app/browser", false, "shop"},
		{"work/blog/public", false, "weblog/public"},
		{"notes/dist", true, "notes"},
		{"notes/dist", false, ""},
		{"notes/holiday", true, ""},
	} {
		if got := projectOf(t.Context(), filepath.Join(dir, c.folder), c.unnamed); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// With --yes, a version is published even if the peer can neither complete nor check it.
func TestPublishWithoutOptionalSteps(t *testing.T) {
	const root = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
	const name = `{"label":"site","gateway":"https://gateway.test","versions":[{"cid":"` + root +
		`"}],"warnings":[{"file":"_headers","line":1,"text":"a mistake"}]}`
	var formats []string
	members := func(w http.ResponseWriter, r *http.Request) {
		refuse := func(status int, message string) {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"code":%d,"message":%q}`, status, message)
		}
		_, _ = io.Copy(io.Discard, r.Body) // the replies do not depend on it
		switch request := r.Method + " " + r.URL.Path; {
		case request == "GET /names/site/blocks":
			fmt.Fprintf(w, `{"base":%q,"blocks":[]}`, root)
		case request == "POST /add":
			formats = append(formats, r.URL.Query().Get("format"))
			if r.URL.Query().Has("format") {
				refuse(http.StatusBadRequest, "format parameter is invalid")
				return
			}
			fmt.Fprintf(w, `{"name":"dist","cid":%q}`+"\n", root)
		case request == "POST /names/site/check":
			refuse(http.StatusInternalServerError, "the disk has failed")
		case r.URL.Path != "/names/site":
			refuse(http.StatusNotFound, "not found")
		default:
			fmt.Fprint(w, name)
		}
	}
	dir := testkit.TempTree(t, map[string]string{"package.json": `{"name":"shop"}`, "dist/a": "a"})
	publish := []string{"publish", "--name=site", filepath.Join(dir, "dist")}
	stdout, stderr, code := command(t, members, append(publish, "--spa=false", "--yes")...)
	if code != 0 || stdout != "https://gateway.test/ipns/site/\n" ||
		!strings.Contains(stderr, "a mistake") || !strings.Contains(stderr, "not checked") ||
		!slices.Equal(formats, []string{api.FormatChanges, ""}) {
		t.Errorf("exit code %d, %q, %q after uploads as %q", code, stdout, stderr, formats)
	}
}

// Files are sent in full if the cluster cannot complete the changes, as when it has lost blocks of
// the current version. A refused upload is removed, but not a pin that was there before it.
func TestPublishAfterFailures(t *testing.T) {
	const root = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
	const changes, full = "POST /add" + api.FormatChanges, "POST /add"
	const unpin = "DELETE /pins/" + root + "/claims/own"
	dir := testkit.TempTree(t, map[string]string{"a": "a"})
	for _, c := range []struct {
		status   int // for the changes
		lifetime time.Duration
		want     []string
	}{
		{http.StatusConflict, time.Hour, []string{changes, full, unpin}},
		{http.StatusGatewayTimeout, time.Hour, []string{changes, full, unpin}},
		{http.StatusServiceUnavailable, time.Hour, []string{changes, full, unpin}},
		{http.StatusInsufficientStorage, time.Hour, []string{changes}},
		{http.StatusForbidden, time.Hour, []string{changes}},
		{http.StatusConflict, 30 * 24 * time.Hour, []string{changes, full}},
	} {
		var got []string
		peer := func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // a failure changes the requests that follow
			request := r.Method + " " + r.URL.Path + r.URL.Query().Get("format")
			if request == changes || request == full || request == unpin {
				got = append(got, request)
			}
			switch request {
			case "GET /names/site":
				fmt.Fprintf(w, `{"label":"site","versions":[{"cid":%q}]}`, root)
			case "GET /names/site/blocks":
				fmt.Fprintf(w, `{"base":%q}`, root)
			case changes:
				w.WriteHeader(c.status)
			case full, "GET /allocations/" + root:
				fmt.Fprintf(w, `{"name":"site","cid":%q,"expire_at":%q}`+"\n", root,
					time.Now().Add(c.lifetime).Format(time.RFC3339))
			default:
				w.WriteHeader(http.StatusForbidden)
			}
		}
		if _, stderr, _ := command(t, peer, "publish", "--name=site", dir); !slices.Equal(got, c.want) {
			t.Errorf("%+v: sent %q: %s", c, got, stderr)
		}
	}
}

// publish uploads nothing if the credential may add content, but not publish it.
func TestPublishWithoutScope(t *testing.T) {
	_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/access/self":
			fmt.Fprint(w, `{"kind":"token","scopes":["add"]}`)
		case "/names/doc":
			w.WriteHeader(http.StatusNotFound)
		default:
			t.Errorf("unexpected %s %s", r.Method, r.URL.Path)
		}
	}, "publish", "--name=doc", "publish.go")
	if code != cli.ExitUnauthorized || !strings.Contains(stderr, "publish:doc") {
		t.Errorf("exit code %d, %q", code, stderr)
	}
}
