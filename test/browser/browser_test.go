package browser_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// Evaluate works on a page that keeps reloading itself. The page stops in the end, because a busy
// machine may lose every race against it.
func TestEvaluateWhilePageIsReplaced(t *testing.T) {
	const page = "<script>sessionStorage.loads = Number(sessionStorage.loads ?? 0) + 1; " +
		"if (sessionStorage.loads < 40) setTimeout(() => location.reload(), 5)</script>"
	b, url := browser.Open(t), serve(t, page)
	b.Goto(url, 1280, "light")
	for range 20 {
		got := browser.Evaluate[string](b,
			"new Promise(done => setTimeout(() => done(location.href), 3))")
		if got != url+"/" {
			t.Fatalf("the page is %q", got)
		}
	}
}

// Click works on an element that its page replaces 200 times.
func TestClickWhileElementIsReplaced(t *testing.T) {
	const page = "<body><button>Go</button><script>let left = 200; setInterval(() => { " +
		"if (left-- > 0) document.body.innerHTML = '<button>Go</button>' }, 15)</script>"
	b := browser.Open(t)
	b.Goto(serve(t, page), 1280, "light")
	for range 5 {
		b.Click("button")
	}
}

// A click reaches its element once, although the page puts another one under the mouse.
func TestClickWhileElementMoves(t *testing.T) {
	const page = `<body><script>let clicked = ''</script>
		<button id=other onclick="clicked += 'other '" hidden style="height: 200px">Other</button>
		<div><button id=go onclick="clicked += 'go '">Go</button></div>
		<script>addEventListener('pointerdown', () => { other.hidden = false })</script>`
	b := browser.Open(t)
	b.Goto(serve(t, page), 1280, "light")
	b.Click("#go")
	if got := browser.Evaluate[string](b, "clicked"); got != "go " {
		t.Errorf("clicked: %q", got)
	}
}

// The page has all files of a folder when ChooseFiles returns, although the browser lists them
// later.
func TestChooseFolder(t *testing.T) {
	tree := make(map[string][]byte)
	for i := range 1000 {
		tree[fmt.Sprintf("%d/file", i)] = nil
	}
	b := browser.Open(t)
	b.Goto(serve(t, "<input type=file id=folder webkitdirectory>"), 1280, "light")
	b.ChooseFiles("#folder", testkit.TempTree(t, tree))
	if got := browser.Evaluate[int](b, "folder.files.length"); got != len(tree) {
		t.Errorf("the page has %d of %d files", got, len(tree))
	}
}

// serve returns the URL of a page.
func serve(t *testing.T, page string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		io.WriteString(w, page)
	}))
	t.Cleanup(s.Close)
	return s.URL
}
