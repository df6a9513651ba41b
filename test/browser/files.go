package browser

import (
	"context"
	"fmt"
	"strings"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// Choose selects local files in a file input, as in its dialog.
func (b *Tab) Choose(selector string, paths ...string) {
	b.T.Helper()
	b.clicks++ // a user clicks to open the dialog
	b.Loaded()
	b.onElement(selector, chromedp.SetUploadFiles(selector, paths))
}

// Loaded waits for the page with its scripts.
func (b *Tab) Loaded() {
	b.T.Helper()
	Evaluate[bool](b, `document.readyState === 'complete' ||
		new Promise(done => addEventListener('load', () => done(true)))`)
}

// Drop drops local files and folders on an element.
func (b *Tab) Drop(selector string, paths ...string) {
	b.T.Helper()
	at := Evaluate[[]float64](b, fmt.Sprintf(`(() => {
		const element = document.querySelector(%q)
		element.scrollIntoView({block: 'start'})
		const place = element.getBoundingClientRect()
		return [place.x + 20, place.y + 20]
	})()`, selector))
	const copies = 1
	data := &input.DragData{Items: []*input.DragDataItem{}, Files: paths, DragOperationsMask: copies}
	for _, kind := range []input.DispatchDragEventType{
		input.DispatchDragEventTypeDragEnter, input.DispatchDragEventTypeDragOver,
		input.DispatchDragEventTypeDrop,
	} {
		b.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, input.DispatchDragEvent, input.DispatchDragEventParams{Type: kind,
				X: at[0], Y: at[1], Data: data})
			return err
		}))
	}
}

// NoScripts disables JavaScript until the test ends.
func (b *Tab) NoScripts() {
	b.T.Helper()
	set := func(off bool) {
		b.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, emulation.SetScriptExecutionDisabled,
				emulation.SetScriptExecutionDisabledParams{Value: off})
			return err
		}))
	}
	set(true)
	b.T.Cleanup(func() { set(false) })
}

// Click clicks on an element.
func (b *Tab) Click(selector string) {
	b.T.Helper()
	b.clicks++
	b.onElement(selector, chromedp.Click(selector))
}

// onElement runs a step, and repeats it if the page has replaced its element meanwhile.
func (b *Tab) onElement(selector string, step chromedp.Action[chromedp.Void]) {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	for {
		err := chromedp.Do(ctx, step)
		if err == nil {
			return
		}
		if !strings.Contains(err.Error(), "Could not find node with given id") {
			b.T.Fatalf("use %s: %v", selector, err)
		}
	}
}

// Clicks returns the number of clicks since its last call.
func (b *Tab) Clicks() int {
	n := b.clicks
	b.clicks = 0
	return n
}

// Type types into an element.
func (b *Tab) Type(selector, text string) {
	b.T.Helper()
	b.onElement(selector, chromedp.SendKeys(selector, text))
}

// TabTo presses the tab key until an element has the focus.
func (b *Tab) TabTo(selector string) {
	b.T.Helper()
	const most = 60
	for range most {
		if Evaluate[bool](b, fmt.Sprintf("document.activeElement.matches(%q)", selector)) {
			return
		}
		b.Key("\t")
	}
	b.T.Fatalf("the tab key does not reach %s", selector)
}
