package browser

import (
	"fmt"
	"net/url"
	"time"

	"github.com/chromedp/chromedp"
)

// pollEvery is the pause between two looks at a page.
const pollEvery = 20 * time.Millisecond

// await waits for the loaded page and its element, and then until the script returns no obstacle.
// The script is the body of a function of selector and element.
func (b *Tab) await(selector, script string) {
	b.T.Helper()
	expression := fmt.Sprintf(`(selector => {
		const element = document.querySelector(selector)
		if (document.readyState !== 'complete') return 'the page is loading'
		if (!element) return 'no such element'
		%s
	})(%q)`, script, selector)
	for began := time.Now(); ; time.Sleep(pollEvery) {
		obstacle := Evaluate[string](b, expression)
		if obstacle == "" {
			return
		}
		if time.Since(began) > stepTimeout {
			b.T.Fatalf("use %s: %s. The page: %s", selector, obstacle,
				Evaluate[string](b, "location + '\\n' + document.body?.innerText.slice(0, 2000)"))
		}
	}
}

// locateScript stores the position of the element in window.aim. The page can move the element
// before the mouse arrives, so a listener cancels a click on anything else.
const locateScript = `if (!element.checkVisibility()) return 'it is hidden'
	element.scrollIntoView({block: 'center'})
	const box = element.getClientRects()[0]
	if (!box) return 'it has no box'
	const at = [box.x + box.width / 2, box.y + box.height / 2]
	const top = document.elementFromPoint(...at)
	if (!element.contains(top)) return 'it is covered by ' + top?.cloneNode().outerHTML
	const aim = window.aim = {at, hit: false}
	addEventListener('click', event => {
		if (window.aim !== aim) return
		aim.hit = !!event.target.closest(selector)
		if (aim.hit) return
		event.preventDefault()
		event.stopImmediatePropagation()
	}, {capture: true, once: true})
	return ''`

// Click clicks on an element with the mouse, again if the click misses it.
func (b *Tab) Click(selector string) {
	b.T.Helper()
	b.clicks++
	for began := time.Now(); time.Since(began) < stepTimeout; {
		b.await(selector, locateScript)
		at := Evaluate[[]float64](b, "window.aim?.at ?? []")
		if len(at) == 0 { // a new page
			continue
		}
		b.Do(chromedp.MouseClickXY(at[0], at[1]))
		if b.noScripts || Evaluate[bool](b, "window.aim?.hit ?? true") {
			return
		}
	}
	b.T.Fatalf("all clicks miss %s", selector)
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
	b.await(selector, `element.focus()
		return document.activeElement === element ? '' : 'it does not take the focus'`)
	b.Key(text)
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

// SignIn makes the next Goto sign in at the console first, with a user and password or a token.
func (b *Tab) SignIn(user, password string) {
	b.signIn = url.Values{"name": {user}, "password": {password}}.Encode()
}

// submitSignIn sends the form of the page to sign in.
func (b *Tab) submitSignIn(page string) {
	b.T.Helper()
	form := b.signIn
	b.signIn = ""
	to, err := url.Parse(page)
	if err != nil {
		b.T.Fatal(err)
	}
	b.Do(chromedp.Navigate(to.Scheme + "://" + to.Host + "/ui/sign-in"))
	Evaluate[int64](b, fmt.Sprintf("fetch('/ui/sign-in', {method: 'POST', "+
		"body: new URLSearchParams(%q)}).then(r => r.status)", form))
}
