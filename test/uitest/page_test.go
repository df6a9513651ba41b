package uitest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// maxWeight is the size limit of the first page with all its files, in bytes.
const maxWeight = 150_000

// narrow and wide are the widths of a phone and of a desktop window.
const narrow, wide = 390, 1400

// axeCore caches the script of axe-core, which finds accessibility problems.
var axeCore struct {
	sync.Mutex
	script string
}

// axe returns the script of axe-core. The first call installs it.
func axe(t testing.TB) string {
	t.Helper()
	axeCore.Lock()
	defer axeCore.Unlock()
	if axeCore.script == "" {
		packages := testkit.NPMInstall(t, filepath.Join("testdata", "axe"))
		script := testkit.ReadFile(t, filepath.Join(packages, "node_modules", "axe-core", "axe.min.js"))
		axeCore.script = string(script)
	}
	return axeCore.script
}

func wantsScreenshots() bool { return os.Getenv("UNDERLAY_SCREENSHOTS") != "" }

// shoot takes a screenshot if they are wanted, or if the test has failed.
func shoot(b *browser.Tab, name string) {
	if b.T.Failed() || wantsScreenshots() {
		b.Screenshot(name)
	}
}

// shootAll takes screenshots of the page as it is, in all sizes and colours, if they are wanted.
func shootAll(b *browser.Tab, name string) {
	if !wantsScreenshots() {
		return
	}
	for _, width := range []int64{narrow, wide} {
		for _, scheme := range []string{"dark", "light"} {
			b.Emulate(width, scheme)
			b.Screenshot(fmt.Sprintf("console-%s-%d-%s", name, width, scheme))
		}
	}
}

// step is a subtest that shares the browser and the cluster with others.
func step(b *browser.Tab, name string, c *itest.Cluster, run func(*browser.Tab, *itest.Cluster)) {
	b.T.(*testing.T).Run(name, func(t *testing.T) { run(b.In(t), c) })
}

// The pages for content work in a browser. Each step can also run alone.
func TestPages(t *testing.T) {
	t.Parallel()
	b, c := browser.Open(t), itest.Start(t)
	step(b, "moves", c, movesInAndOut) // first, because it exports everything
	step(b, "mirror", c, showsMirror)
	step(b, "pin", c, managesPin)
	step(b, "add", c, adds)
	step(b, "files", c, managesFiles)
	step(b, "buckets", c, managesBucket)
	step(b, "private bucket", c, sharesPrivateObject)
	step(b, "long list", c, browsesLongList)
}

// pageCheck is a page to check, with a text that it must contain.
type pageCheck struct{ name, url, want string }

// check opens the page narrow and light, and then wide and dark. It checks the text, the width, the
// contrast, the accessibility, and that the page loads nothing from other hosts. Screenshots show
// all four combinations.
func (c pageCheck) check(b *browser.Tab) {
	b.Goto("about:blank", narrow, "light") // or live updates of the previous page would be recorded
	b.Goto(c.url, narrow, "light")
	for _, width := range []int64{narrow, wide} {
		for _, scheme := range []string{"light", "dark"} {
			if (width == narrow) != (scheme == "light") && !wantsScreenshots() {
				continue
			}
			name := fmt.Sprintf("console-%s-%d-%s", c.name, width, scheme)
			b.T.(*testing.T).Run(name, func(t *testing.T) {
				b := b.In(t)
				defer shoot(b, name)
				b.Emulate(width, scheme)
				says(b, live, "body", c.want)
				if needs := browser.Evaluate[int64](b, "document.documentElement.scrollWidth"); needs > width {
					t.Errorf("the page is %d pixels wide", needs)
				}
				if contrast := b.LeastContrast(); contrast < 4.5 {
					t.Errorf("the contrast is %.1f, below 4.5", contrast)
				}
				isLight := browser.Evaluate[bool](b,
					"getComputedStyle(document.body).backgroundColor.match(/\\d+/g)[0] > 128")
				if isLight != (scheme == "light") {
					t.Errorf("in %s mode the background is light: %t", scheme, isLight)
				}
				b.ExpectOnlyHost(c.url)
				b.ExpectNoScriptErrors()
				checkAccessible(b)
			})
		}
	}
}

// checkAccessible fails on any finding of axe-core. It comes last, because it adds a script to the
// page.
func checkAccessible(b *browser.Tab) {
	b.T.Helper()
	if !browser.Evaluate[bool](b, "'axe' in window") {
		browser.Evaluate[bool](b, axe(b.T)+"; true")
	}
	found := browser.Evaluate[string](b, "axe.run({resultTypes: ['violations']})"+
		".then(r => JSON.stringify(r.violations.map(v => "+
		"({id: v.id, impact: v.impact, help: v.help, where: v.nodes.map(n => n.target.join(' '))}))))")
	var violations []struct {
		ID, Impact, Help string
		Where            []string
	}
	if err := json.Unmarshal([]byte(found), &violations); err != nil {
		b.T.Fatal(err)
	}
	for _, v := range violations {
		b.T.Errorf("%s (%s): %s at %q", v.ID, v.Impact, v.Help, v.Where)
	}
}
