package moves

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

func adoptListsOfArchives(t *testing.T, r *rig) {
	for name, c := range map[string]struct{ list, link, note, problem, err string }{
		"YAML 1.2":           {list: "%YAML 1.2\n---\nx: @a"},
		"names as keys":      {list: `{"x":"@a"}`},
		"second column":      {list: "cid,thumb\n@a,bafkqaalb", note: `"thumb" are ignored`},
		"next in the body":   {list: `{"pins":["@a"],"next_url":"/?SECRET"}`, problem: "incomplete"},
		"next in the header": {list: "@a", link: `</?SECRET>; rel="next"`, problem: "other page"},
		"web page":           {list: "<!doctype html>\n<p>@a</p>", err: "is a web page"},
		"compressed":         {list: "BZh91AY&SY\xff", err: "is compressed"},
	} {
		root := r.addText(t, "in an archive: "+name)
		url := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Link", c.link)
			fmt.Fprint(w, strings.ReplaceAll(c.list, "@a", root))
		})
		got := r.finish(t, api.MoveRequest{From: url + "/list?SECRET"})
		notes, isList := strings.Join(got.Notes, "\n"), c.err == ""
		if (got.State == api.MoveDone) != isList || r.isPinned(t, root) != isList ||
			!strings.Contains(got.Error, c.err) || !strings.Contains(notes, c.note) ||
			c.note == "" && notes != "" || strings.Contains(notes, "SECRET") {
			t.Errorf("%s: got %s (%s) with the notes %q", name, got.State, got.Error, notes)
		}
		if problems := fmt.Sprint(got.Problems); (got.Refused > 0) != (c.problem != "") ||
			!strings.Contains(problems, c.problem) || strings.Contains(problems, "SECRET") {
			t.Errorf("%s: got the problems %s, want %q", name, problems, c.problem)
		}
	}
	for _, from := range []string{"bafkqaalb", "/ipfs/bafkqaalb/x.txt", "ipns://h.example/x.txt"} {
		_, err := r.Start(operator(t), api.MoveRequest{From: from}, true)
		contains(t, err, "if it is a list", "underlay get")
	}
}

func refuseRedirectsToHTTP(t *testing.T, r *rig) {
	plain := serveHTTP(t, func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path != "/x.car" {
			t.Errorf("%s is requested without TLS", req.URL.Path)
		}
		_, _ = w.Write(testkit.TextCAR("behind a redirect"))
	})
	secure := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		http.Redirect(w, req, plain+req.URL.Path+"?SECRET", http.StatusFound)
	}))
	defer secure.Close()
	attempt := newRun(r.Moves, move{Request: request{From: secure.URL}})
	attempt.web = secure.Client()
	_, _, listErr := attempt.openOnWeb(t.Context(), secure.URL+"/list")
	for _, err := range []error{listErr, attempt.readService(t.Context())} {
		contains(t, err, "redirected from https", plain)
		if strings.Contains(fmt.Sprint(err), "SECRET") {
			t.Errorf("the error has the query: %v", err)
		}
	}
	car, _, err := attempt.openOnWeb(t.Context(), secure.URL+"/x.car?y")
	testkit.Must(t, err)
	testkit.Must(t, car.Close())
}
