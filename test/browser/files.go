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
func (b *Tab) ChooseFiles(selector string, paths ...string) {
	b.T.Helper()
	b.clicks++ // a user clicks to open the dialog
	b.await(selector, `window.choosing = element
		element.addEventListener('change', () => { window.choosing = null }, {once: true})
		return ''`)
	field := Evaluate[*runtime.RemoteObject](b, fmt.Sprintf("document.querySelector(%q)", selector))
	b.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, dom.SetFileInputFiles,
			dom.SetFileInputFilesParams{Files: paths, ObjectID: field.ObjectID})
		return err
	}))
	// The browser lists a folder later. A script may clear the field or leave the page at once.
	b.await("html", `return window.choosing?.files.length === 0 ? 'no file is chosen' : ''`)
}

// AwaitLoad waits for the page with its scripts.
func (b *Tab) AwaitLoad() {
	b.T.Helper()
	Evaluate[bool](b, `document.readyState === 'complete' ||
		new Promise(done => addEventListener('load', () => done(true)))`)
}

// Drop drops local files and folders on an element.
func (b *Tab) Drop(selector string, paths ...string) {
	b.T.Helper()
	b.await(selector, `return ''`)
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

// DisableScripts disables JavaScript until the test ends.
func (b *Tab) DisableScripts() {
	b.T.Helper()
	set := func(off bool) {
		b.noScripts = off
		b.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, emulation.SetScriptExecutionDisabled,
				emulation.SetScriptExecutionDisabledParams{Value: off})
			return err
		}))
	}
	set(true)
	b.T.Cleanup(func() { set(false) })
}
