package browser

import (
	"context"
	"fmt"

	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// ChooseFiles selects local files in a file input, as in its dialog, and waits until the page has
// them.
func (tab *Tab) ChooseFiles(selector string, paths ...string) {
	tab.T.Helper()
	tab.clicks++ // a user clicks to open the dialog
	tab.await(selector, `window.choosing = element
		element.addEventListener('change', () => { window.choosing = null }, {once: true})
		return ''`)
	field := Evaluate[*runtime.RemoteObject](tab, fmt.Sprintf("document.querySelector(%q)", selector))
	tab.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, dom.SetFileInputFiles,
			dom.SetFileInputFilesParams{Files: paths, ObjectID: field.ObjectID})
		return err
	}))
	// The browser lists a folder later. A script may clear the field or leave the page at once.
	tab.await("html", `return window.choosing?.files.length === 0 ? 'no file is chosen' : ''`)
}

// AwaitLoad waits for the page with its scripts.
func (tab *Tab) AwaitLoad() {
	tab.T.Helper()
	Evaluate[bool](tab, `document.readyState === 'complete' ||
		new Promise(done => addEventListener('load', () => done(true)))`)
}

// Drop drops local files and folders on an element.
func (tab *Tab) Drop(selector string, paths ...string) {
	tab.T.Helper()
	tab.await(selector, `return ''`)
	at := Evaluate[[]float64](tab, fmt.Sprintf(`(() => {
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
		tab.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, input.DispatchDragEvent, input.DispatchDragEventParams{Type: kind,
				X: at[0], Y: at[1], Data: data})
			return err
		}))
	}
}

// DisableScripts disables JavaScript until the test ends.
func (tab *Tab) DisableScripts() {
	tab.T.Helper()
	set := func(off bool) {
		tab.noScripts = off
		tab.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, emulation.SetScriptExecutionDisabled,
				emulation.SetScriptExecutionDisabledParams{Value: off})
			return err
		}))
	}
	set(true)
	tab.T.Cleanup(func() { set(false) })
}
