package uitest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// maxWeight is the size limit of the first page with all its files, in bytes.
const maxWeight = 150_000

// narrow and wide are the widths of a phone and of a desktop window.
const narrow, wide = 390, 1400

// axe returns the script of axe-core, which finds accessibility problems.
func axe(t testing.TB) string {
	t.Helper()
	packages := testkit.NPMInstall(t, filepath.Join("testdata", "axe"), "package.json")
	script, err := os.ReadFile(filepath.Join(packages, "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

// shot is a page to check: its URL, a text that it must contain, and the script of axe-core.
type shot struct {
	name, url, want string
	axe             string
}

// check opens the page in two widths, in dark and light mode. It checks the text, the width, the
// contrast, the accessibility, and that the page loads nothing from other hosts.
func (s shot) check(t *testing.T, b *browser.Tab) {
	for _, width := range []int64{narrow, wide} {
		b.In(t).Goto(s.url, width, "light")
		for _, scheme := range []string{"light", "dark"} {
			name := fmt.Sprintf("console-%s-%d-%s", s.name, width, scheme)
			t.Run(name, func(t *testing.T) {
				b := b.In(t)
				b.Emulate(width, scheme)
				says(b, live, "body", s.want)
				defer func() {
					if t.Failed() || os.Getenv("UNDERLAY_SCREENSHOTS") != "" {
						b.Shoot(name)
					}
				}()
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
				b.OnlyAsked(s.url)
				b.NoFaults()
				if (width == narrow) == (scheme == "light") { // each width and each scheme once
					s.checkAccessible(b)
				}
			})
		}
	}
}

// checkAccessible fails on any finding of axe-core. It comes last, because it adds a script to the
// page.
func (s shot) checkAccessible(b *browser.Tab) {
	b.T.Helper()
	browser.Evaluate[bool](b, s.axe+"; true")
	found := browser.Evaluate[string](b, "axe.run().then(r => JSON.stringify(r.violations.map(v => "+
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
