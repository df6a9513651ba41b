package uitest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// attribute returns an attribute of the first element for a selector.
func attribute(b *browser.Tab, selector, name string) string {
	b.T.Helper()
	return browser.Evaluate[string](b,
		fmt.Sprintf("document.querySelector(%q)?.getAttribute(%q) ?? ''", selector, name))
}

// choosePin opens the options of the page Add, and chooses a plain pin.
func choosePin(b *browser.Tab) {
	b.T.Helper()
	b.Click("#options summary")
	b.Click(".for-cid")
}

// adds checks that uploads get the same CIDs as with the command line, and that every peer serves
// them.
func adds(b *browser.Tab, c *itest.Cluster) {
	t := b.T.(*testing.T)
	page := c.Peers[0].API + "/ui/add"

	pageCheck{"add", page, "Who may see it?"}.check(b)
	t.Run("dropped", func(t *testing.T) { addsDropped(b.In(t), c, page) })
	t.Run("keyboard", func(t *testing.T) { addsByKeyboard(b.In(t), c, page) })
	t.Run("without scripts", func(t *testing.T) { addsWithoutScripts(b.In(t), c, page) })
	t.Run("cancelled", func(t *testing.T) { cancelsAdd(b.In(t), page) })
	t.Run("refused", func(t *testing.T) { refusesAdd(b.In(t), page) })
}

func addsDropped(b *browser.Tab, c *itest.Cluster, page string) {
	tree := map[string][]byte{
		"large.bin": testkit.RandomBytes(24 << 20), `a "quoted" 100%25 ü.txt`: []byte("quoted"),
		"photos/in ner/süß & more.txt": []byte("nested"),
		"photos/empty.txt":             {}, "photos/in ner/+x.html": []byte("<b>x</b>"),
	}
	dir := testkit.TempTree(b.T, tree)
	b.Goto(page, wide, "light")
	b.Drop("form.upload", filepath.Join(dir, "large.bin"),
		filepath.Join(dir, `a "quoted" 100%25 ü.txt`), filepath.Join(dir, "photos"))
	says(b, live, ".chosen", "Selected: 5 files, 24.0 MiB")
	shoot(b, "console-add-chosen")
	choosePin(b)
	b.Type("#name", `holiday <b>"1"</b>`)
	fill(b, "#copies", "2")
	browser.Evaluate[bool](b, `(() => {
		window.progress = []
		new MutationObserver(() => progress.push(document.querySelector('.sent').textContent)).observe(document.querySelector('.sent'), {childList: true})
		return true
	})()`)
	b.Click("form.upload button.main")
	says(b, time.Minute, "#outcome", "Uploaded and pinned")
	seen := browser.Evaluate[[]string](b, "progress")
	if !slices.ContainsFunc(seen, func(s string) bool {
		return strings.Contains(s, " of 24.0 MiB, file ") && strings.Contains(s, " of 5: ")
	}) {
		b.T.Errorf("the progress was %q", seen)
	}
	shoot(b, "console-added")
	cid := strings.TrimPrefix(attribute(b, "#outcome a.pin", "href"), "/ui/pins/")
	servesTree(b, c, cid, tree)
	open := attribute(b, "#outcome a.open", "href")
	if want := c.Peers[0].Gateway + "/ipfs/" + cid + "/"; open != want {
		b.T.Errorf("the link is %s, want %s", open, want)
	}
	b.ExpectNoScriptErrors()
	checkAccessible(b)
	b.Click("#outcome a.open")
	says(b, live, "body", "photos")
}

// servesTree checks that other peers serve the upload, and that it has the same CID as with the
// command line.
func servesTree(b *browser.Tab, c *itest.Cluster, cid string, tree map[string][]byte) {
	b.T.Helper()
	answer, err := c.Peers[2].Do(http.MethodGet, "/allocations/"+cid)
	var pin struct {
		Name        string
		Replication int `json:"replication_factor_max"`
	}
	if err == nil {
		err = json.Unmarshal(answer, &pin)
	}
	if err != nil || pin.Name != `holiday <b>"1"</b>` || pin.Replication != 2 {
		b.T.Errorf("the pin is %s, %v", answer, err)
	}
	want, err := c.Peers[1].AddTree(tree)
	if err != nil || want != cid {
		b.T.Errorf("the page has added %s, the command line adds %s, %v", cid, want, err)
	}
	for path, content := range tree {
		got, err := c.Peers[2].Fetch("/ipfs/" + cid + "/" + (&url.URL{Path: path}).EscapedPath())
		if err != nil || !bytes.Equal(got, content) {
			b.T.Errorf("%s on another peer's gateway: %d bytes, %v", path, len(got), err)
		}
	}
	c.Acked(cid)
}

// addsByKeyboard uploads files without a mouse.
func addsByKeyboard(b *browser.Tab, c *itest.Cluster, page string) {
	dir := testkit.TempTree(b.T, map[string][]byte{"one.txt": []byte("one, by keyboard"),
		"d/two.txt": []byte("two"), "d/deep/er/three.txt": []byte("three")})
	b.Goto(page, wide, "light")
	b.TabTo("#upload-files")
	b.ChooseFiles("#upload-files", filepath.Join(dir, "one.txt"))
	b.TabTo("#upload-folder")
	b.ChooseFiles("#upload-folder", filepath.Join(dir, "d"))
	says(b, live, ".chosen", "Selected: 3 files")
	b.TabTo("#options summary")
	b.Key("\r")
	b.TabTo(".for-anybody input")
	b.Key(kb.ArrowUp) // to the last answer
	b.TabTo("#version")
	b.Key("0")
	b.TabTo("#wrap") // checked by default for several files
	b.Key(" ")
	b.TabTo("form.upload button.main")
	b.Key("\r")
	says(b, time.Minute, "#outcome", "Uploaded and pinned")
	if id := browser.Evaluate[string](b, "document.activeElement.id"); id != "outcome" {
		b.T.Errorf("the focus is on %q", id)
	}
	roots := browser.Evaluate[map[string]string](b,
		`Object.fromEntries([...document.querySelectorAll('#outcome .roots > li')].map(root =>
		[root.querySelector('strong').textContent, root.querySelector('a.pin').pathname.split('/').pop()]))`)
	one, err := c.Peers[1].Add([]byte("one, by keyboard"), "only-hash=true&pin=false")
	if err != nil || roots["one.txt"] != one || len(roots) != 2 || !strings.HasPrefix(one, "Qm") {
		b.T.Errorf("the page has added %q, the command line adds %s, %v", roots, one, err)
	}
	if got, err := c.Peers[2].Fetch("/ipfs/" + roots["d"] + "/deep/er/three.txt"); err != nil ||
		string(got) != "three" {
		b.T.Errorf("another peer serves %q, %v", got, err)
	}
	for cid := range maps.Values(roots) {
		c.Acked(cid)
	}
	b.TabTo("#outcome a.pin")
	b.ExpectNoScriptErrors()
}

// addsWithoutScripts uploads files without JavaScript.
func addsWithoutScripts(b *browser.Tab, c *itest.Cluster, page string) {
	const name = `a "b" ü 100%.txt`
	dir := testkit.TempTree(b.T, map[string][]byte{name: []byte("without scripts"),
		"d/é/f": []byte("f")})
	b.DisableScripts()
	b.Goto(page, narrow, "light")
	b.ChooseFiles("#upload-files", filepath.Join(dir, name))
	b.ChooseFiles("#upload-folder", filepath.Join(dir, "d"))
	choosePin(b)
	b.Click("#wrap")
	b.Click("form.upload button.main")
	says(b, time.Minute, "#outcome", "Uploaded and pinned")
	shoot(b, "console-added-without-scripts")
	cid := strings.TrimPrefix(attribute(b, "#outcome a.pin", "href"), "/ui/pins/")
	for path, want := range map[string]string{name: "without scripts", "d/é/f": "f"} {
		if got, err := c.Peers[1].Fetch("/ipfs/" + cid + "/" +
			(&url.URL{Path: path}).EscapedPath()); err != nil || string(got) != want {
			b.T.Errorf("%s: %q, %v", path, got, err)
		}
	}
	c.Acked(cid)
}

// sparse creates a large file that takes no disk space.
func sparse(t testing.TB, size int64) string {
	t.Helper()
	path := filepath.Join(testkit.TempTree(t, map[string][]byte{"large": nil}), "large")
	if err := os.Truncate(path, size); err != nil {
		t.Fatal(err)
	}
	return path
}

func cancelsAdd(b *browser.Tab, page string) {
	b.Goto(page, wide, "light")
	b.ChooseFiles("#upload-files", sparse(b.T, 4<<30))
	b.Click("form.upload button.main")
	says(b, live, ".sent", " of 4.0 GiB, file 1 of 1: large")
	shoot(b, "console-add-sending")
	b.Click(".cancel")
	says(b, live, "#outcome", "Cancelled.")
	if browser.Evaluate[bool](b, "document.querySelector('form.upload button.main').disabled") {
		b.T.Error("the button stays disabled")
	}
}

// refusesAdd checks the errors of refused uploads, including one in the middle of a large file.
func refusesAdd(b *browser.Tab, page string) {
	b.Goto(page, wide, "light")
	b.Click("form.upload button.main")
	says(b, live, "#outcome", "Choose a file or a folder first.")
	choosePin(b)
	browser.Evaluate[string](b, "document.querySelector('#copies').innerHTML = '<option value=99>'")
	b.ChooseFiles("#upload-files", sparse(b.T, 1<<30))
	b.Click("form.upload button.main")
	says(b, 2*time.Minute, "#outcome", "Upload failed")
	if text := browser.Evaluate[string](b,
		"document.querySelector('#outcome').innerText"); !strings.Contains(text, "99") ||
		!strings.Contains(text, "Nothing was stored.") {
		b.T.Errorf("the page says %q", text)
	}
	says(b, live, ".chosen", "Selected: 1 file")
	shoot(b, "console-add-refused")
}

// addsWithoutLeader checks that the page and an upload report the missing leader.
func addsWithoutLeader(b *browser.Tab, p *itest.Peer) {
	b.Goto(p.API+"/ui/add", wide, "light")
	says(b, live, "#halted", "The cluster has no leader")
	b.ChooseFiles("#upload-files", sparse(b.T, 30<<20))
	b.Click("form.upload button.main")
	says(b, live, "#outcome", "The cluster has no leader")
	shoot(b, "console-add-no-leader")
}
