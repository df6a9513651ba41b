// Package browser drives a real browser in tests, and records its requests and errors.
//
// Start reading at [Open].
package browser

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// stepTimeout is how long one step may take.
const stepTimeout = time.Minute

// headlessShell is Debian's Chromium without the user interface, which needs less processor time.
// Its script in /usr/bin does not pass signals on.
const headlessShell = "/usr/lib/chromium/chromium-headless-shell"

// Tab is a tab of a real browser.
type Tab struct {
	T   testing.TB
	ctx context.Context
	*record
}

// record has the events of a tab since the last Goto.
type record struct {
	mu        sync.Mutex
	requests  []string            // URLs
	responses []*network.Response // in order
	blocked   []string            // violations of a Content-Security-Policy
	errors    []string            // uncaught errors of scripts
	bytes     float64             // received over the network, headers and compression included
	clicks    int                 // not guarded: only the test's goroutine clicks
	signIn    string              // the form to sign in with; not guarded either
	noScripts bool                // not guarded either
}

// Open starts a browser, which runs until the test ends. If Chromium is not installed, it skips the
// test, or fails it in CI.
func Open(t testing.TB, more ...chromedp.ExecAllocatorOption) *Tab {
	t.Helper()
	path, err := exec.LookPath(headlessShell)
	if err != nil {
		path, err = exec.LookPath("chromium")
	}
	if err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal(err)
		}
		t.Skip("needs a browser (Debian: apt-get install chromium)")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path),
		chromedp.UserDataDir(t.TempDir()),
		chromedp.NoSandbox, chromedp.DisableGPU, chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("allow-pre-commit-input", true), // or it drops input until a page is painted
		chromedp.Flag("autoplay-policy", "no-user-gesture-required"),
		// Fewer processes and no optimizing compilers save a sixth of the browser's processor time.
		chromedp.Flag("process-per-site", true), chromedp.Flag("renderer-process-limit", "1"),
		chromedp.Flag("in-process-gpu", true), chromedp.Flag("js-flags", "--no-turbofan --no-maglev"),
		chromedp.WSURLReadTimeout(stepTimeout))
	options = append(options, more...)
	tab := &Tab{T: t, record: new(record)}
	allocator, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocator, chromedp.WithListener(tab.add))
	t.Cleanup(func() {
		if err := chromedp.Cancel(ctx); err != nil && !errors.Is(err, context.Canceled) {
			t.Logf("end the browser: %v", err)
		}
		cancel()
	})
	tab.ctx = ctx
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", path, err)
	}
	return tab
}

func (r *record) add(event any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		r.requests = append(r.requests, e.Request.URL)
	case *network.EventResponseReceived:
		r.responses = append(r.responses, e.Response)
	case *network.EventLoadingFinished:
		r.bytes += e.EncodedDataLength
	case *runtime.EventExceptionThrown:
		r.errors = append(r.errors, e.ExceptionDetails.Text)
	case *log.EventEntryAdded:
		if strings.Contains(e.Entry.Text, "Content Security Policy") {
			r.blocked = append(r.blocked, e.Entry.Text)
		}
	}
}

// In returns the same tab for a subtest.
func (tab *Tab) In(t testing.TB) *Tab { return &Tab{T: t, ctx: tab.ctx, record: tab.record} }

// Do runs steps. The test fails if one of them fails.
func (tab *Tab) Do(steps ...chromedp.Action[chromedp.Void]) {
	tab.T.Helper()
	ctx, cancel := context.WithTimeout(tab.ctx, stepTimeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		tab.T.Fatal(err)
	}
}

// Evaluate returns the value of a JavaScript expression, and awaits it if it is a promise. If the
// browser replaces the page meanwhile, it evaluates the expression again in the new page.
func Evaluate[T any](tab *Tab, expression string) T {
	tab.T.Helper()
	ctx, cancel := context.WithTimeout(tab.ctx, stepTimeout)
	defer cancel()
	for {
		value, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
		if err == nil {
			return value
		}
		if !isReplaced(err) {
			tab.T.Fatalf("%s: %v", expression, err)
		}
	}
}

// isReplaced reports whether an evaluation failed because the browser has replaced the page.
func isReplaced(err error) bool {
	for _, reason := range []string{
		"Inspected target navigated or closed", "Execution context was destroyed",
		"Cannot find context with specified id",
	} {
		if strings.Contains(err.Error(), reason) {
			return true
		}
	}
	return false
}

// Goto opens a URL in a window of some width, with the colour scheme "light" or "dark". It clears
// the record of earlier pages.
func (tab *Tab) Goto(url string, width int64, scheme string) {
	tab.T.Helper()
	if tab.signIn != "" {
		tab.submitSignIn(url)
	}
	tab.mu.Lock()
	tab.requests, tab.responses, tab.blocked, tab.errors, tab.bytes = nil, nil, nil, nil, 0
	tab.mu.Unlock()
	tab.Emulate(width, scheme)
	tab.Do(chromedp.Navigate(url))
}

// Emulate changes the width and the colour scheme of the window.
func (tab *Tab) Emulate(width int64, scheme string) {
	tab.T.Helper()
	tab.Do(chromedp.EmulateViewport(width, 800),
		chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
			_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
				Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
			})
			return err
		}))
}

// BytesLoaded returns how many bytes the page has loaded over the network.
func (tab *Tab) BytesLoaded() int {
	tab.mu.Lock()
	defer tab.mu.Unlock()
	return int(tab.bytes)
}

// ExpectNoScriptErrors checks that no script of the page has failed.
func (tab *Tab) ExpectNoScriptErrors() {
	tab.T.Helper()
	tab.mu.Lock()
	defer tab.mu.Unlock()
	if len(tab.errors) > 0 {
		tab.T.Errorf("scripts have failed: %q", tab.errors)
	}
}

// ExpectOnlyHost checks that the page has sent requests only to the host of the URL and its
// subdomains.
func (tab *Tab) ExpectOnlyHost(base string) {
	tab.T.Helper()
	tab.mu.Lock()
	defer tab.mu.Unlock()
	own, err := url.Parse(base)
	if err != nil {
		tab.T.Fatal(err)
	}
	for _, request := range tab.requests {
		u, err := url.Parse(request)
		if err == nil && u.Scheme != "data" && u.Scheme != "blob" && u.Host != own.Host &&
			!strings.HasSuffix(u.Host, "."+own.Host) {
			tab.T.Errorf("the page requests %s", request)
		}
	}
	if !slices.ContainsFunc(tab.requests, func(request string) bool {
		return strings.Contains(request, own.Host)
	}) {
		tab.T.Error("the request for the page itself was not recorded")
	}
	if len(tab.blocked) > 0 {
		tab.T.Errorf("blocked by the Content-Security-Policy: %q", tab.blocked)
	}
}

// Screenshot takes a screenshot of the whole page. It saves the picture if the test fails, or
// always if UNDERLAY_SCREENSHOTS names a directory.
func (tab *Tab) Screenshot(name string) {
	tab.T.Helper()
	ctx, cancel := context.WithTimeout(tab.ctx, stepTimeout)
	defer cancel()
	picture, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	if err != nil {
		tab.T.Fatalf("take a screenshot: %v", err)
	}
	tab.T.Cleanup(func() {
		dir := os.Getenv("UNDERLAY_SCREENSHOTS")
		if dir == "" && tab.T.Failed() {
			dir = filepath.Join(os.TempDir(), "underlay-screenshots")
		}
		if dir == "" {
			return
		}
		path := filepath.Join(dir, name+".png")
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(path, picture, 0o644)); err != nil {
			tab.T.Error(err)
			return
		}
		tab.T.Logf("screenshot: %s", path)
	})
}

// StatusOf returns the status of the last response whose URL has the suffix, or 0.
func (tab *Tab) StatusOf(suffix string) int64 {
	tab.mu.Lock()
	defer tab.mu.Unlock()
	for _, r := range slices.Backward(tab.responses) {
		if strings.HasSuffix(r.URL, suffix) {
			return r.Status
		}
	}
	return 0
}

// PartialRanges returns the ranges of all partial responses whose URL has the suffix.
func (tab *Tab) PartialRanges(suffix string) (ranges []string) {
	tab.mu.Lock()
	defer tab.mu.Unlock()
	for _, r := range tab.responses {
		if strings.HasSuffix(r.URL, suffix) && r.Status == http.StatusPartialContent {
			ranges = append(ranges, fmt.Sprint(r.Headers["Content-Range"]))
		}
	}
	return ranges
}

// Key presses a key.
func (tab *Tab) Key(key string) {
	tab.T.Helper()
	tab.Do(chromedp.KeyEvent(key))
}

// Press presses a key that opens a page, and waits for the page.
func (tab *Tab) Press(key string) {
	tab.T.Helper()
	ctx, cancel := context.WithTimeout(tab.ctx, stepTimeout)
	defer cancel()
	if _, err := chromedp.RunResponse(ctx, chromedp.KeyEvent(key)); err != nil {
		tab.T.Fatal(err)
	}
}
