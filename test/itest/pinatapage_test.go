package itest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

const pinataPage = "docs/operate/from-pinata.md"

// The commands and the scripts of the page "From Pinata" work, on a gateway that serves only pins
// without a key.
func TestPinataPage(t *testing.T) {
	t.Parallel()
	testkit.Program(t, "curl", "curl")
	website := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("<!DOCTYPE html>")) // the browser reports a failure
	}))
	defer website.Close()
	s := newSite(t, 1)
	s.configure("api", "admin_token", adminToken)
	s.configure("gateway", "without_key", "pins")
	s.configure("s3", "cors_origins", []string{website.URL})
	s.use(adminToken)
	s.found(1)

	p, home := s.Peers[0], testkit.RealTempDir(t)
	env := []string{"HOME=" + home, "UNDERLAY_API=" + p.API, "UNDERLAY_TOKEN=" + adminToken,
		"PATH=" + filepath.Dir(Underlay(t)) + ":" + os.Getenv("PATH")}
	local := strings.NewReplacer("http://10.0.0.1:9095", p.API, "http://10.0.0.2:8080", p.Gateway)
	for _, step := range docs.ReadPage(t, pinataPage).Steps() {
		step.Block = local.Replace(step.Block)
		followStep(t, home, env, step)
	}
	followStep(t, home, env, docs.Step{Block: "curl -sSI " + p.Gateway + "/ipfs/$CID",
		Output: "Forbidden"}) // the page's last request has needed its key

	t.Run("browser", func(t *testing.T) {
		server, page := scriptsOf(t, pinataPage)
		packages := testkit.NPMInstall(t, filepath.Join("testdata", "s3-form"))
		testkit.WriteTree(t, packages,
			map[string]string{"sign.mjs": server + "console.log(JSON.stringify(form))"})
		followStep(t, home, env, docs.Step{Block: "node " + packages + "/sign.mjs >form.json"})
		form, err := os.ReadFile(filepath.Join(home, "form.json"))
		testkit.Must(t, err)

		tab := browser.Open(t)
		tab.Goto(website.URL, 800, "light")
		cid := browser.Evaluate[string](tab, fmt.Sprintf("(async (form, file) => { %s; return cid })"+
			"(%s, new File(['Purr'], 'purr.txt'))", page, form))
		if got, err := p.Fetch("/ipfs/" + cid); string(got) != "Purr" {
			t.Errorf("the uploaded file %q without a key: %q, %v", cid, got, err)
		}
	})
}

// scriptsOf returns the two blocks of JavaScript in a page of the manual.
func scriptsOf(t *testing.T, name string) (first, second string) {
	text, err := os.ReadFile(filepath.Join(root(), name))
	testkit.Must(t, err)
	blocks := regexp.MustCompile("(?ms)^```js\n(.*?)^```$").FindAllStringSubmatch(string(text), -1)
	if len(blocks) != 2 {
		t.Fatalf("%s has %d scripts, want 2", name, len(blocks))
	}
	return blocks[0][1], blocks[1][1]
}
