package itest

import (
	"testing"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// With the default settings a stranger's script runs, and loads its own files, but cannot read what
// a website has stored on the same host.
func TestSandboxInABrowser(t *testing.T) {
	b := browser.Open(t)
	c := Start(t, "--peers", "1")
	p, u := c.Peers[0], c.shell()
	app := map[string]string{"data.txt": "loaded",
		"index.html": `<!DOCTYPE html><script type="module" src="app.js"></script>`,
		"app.js": `let session
			try { session = localStorage.session ??= location.search } catch (e) { session = e.name }
			window.result = fetch('data.txt').then(r => r.text()).then(text => text + ' ' + session)`}
	testkit.WriteTree(t, u.dir+"/shop", app)
	u.publishName("shop")
	tree := map[string][]byte{"owner": []byte("a stranger")}
	for name, text := range app {
		tree[name] = []byte(text)
	}
	folder, err := p.AddTree(tree)
	c.must(nil, err)
	visit := func(path, want string) {
		t.Helper()
		b.Goto(p.Gateway+path, 800, "light")
		if got := browser.Evaluate[string](b, "window.result"); got != want {
			t.Errorf("%s: the script reports %q, want %q", path, got, want)
		}
	}
	visit("/ipns/shop/?secret", "loaded ?secret")
	visit("/ipfs/"+folder+"/?pinned", "loaded ?secret")
	c.must(p.RPC("pin/rm", folder))
	visit("/ipfs/"+folder+"/?foreign", "loaded SecurityError")
}
