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
func (tab *Tab) await(selector, script string) {
	tab.T.Helper()
	expression := fmt.Sprintf(`(selector => {
		const element = document.querySelector(selector)
		if (document.readyState !== 'complete') return 'the page is loading'
		if (!element) return 'no such element'
		%s
	})(%q)`, script, selector)
	for began := time.Now(); ; time.Sleep(pollEvery) {
		obstacle := Evaluate[string](tab, expression)
		if obstacle == "" {
			return
		}
		if time.Since(began) > stepTimeout {
			tab.T.Fatalf("use %s: %s. The page: %s", selector, obstacle,
				Evaluate[string](tab, "location + '\\n' + document.body?.innerText.slice(0, 2000)"))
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
func (tab *Tab) Click(selector string) {
	tab.T.Helper()
	tab.clicks++
	for began := time.Now(); time.Since(began) < stepTimeout; {
		tab.await(selector, locateScript)
		at := Evaluate[[]float64](tab, "window.aim?.at ?? []")
		if len(at) == 0 { // a new page
			continue
		}
		tab.Do(chromedp.MouseClickXY(at[0], at[1]))
		if tab.noScripts || Evaluate[bool](tab, "window.aim?.hit ?? true") {
			return
		}
	}
	tab.T.Fatalf("all clicks miss %s", selector)
}

// Clicks returns the number of clicks since its last call.
func (tab *Tab) Clicks() int {
	n := tab.clicks
	tab.clicks = 0
	return n
}

// Type types into an element.
func (tab *Tab) Type(selector, text string) {
	tab.T.Helper()
	tab.await(selector, `element.focus()
		return document.activeElement === element ? '' : 'it does not take the focus'`)
	tab.Key(text)
}

// TabTo presses the tab key until an element has the focus.
func (tab *Tab) TabTo(selector string) {
	tab.T.Helper()
	const most = 60
	for range most {
		if Evaluate[bool](tab, fmt.Sprintf("document.activeElement.matches(%q)", selector)) {
			return
		}
		tab.Key("\t")
	}
	tab.T.Fatalf("the tab key does not reach %s", selector)
}

// SignIn makes the next Goto sign in at the console first, with a user and password or a token.
func (tab *Tab) SignIn(user, password string) {
	tab.signIn = url.Values{"name": {user}, "password": {password}}.Encode()
}

// submitSignIn sends the form of the page to sign in.
func (tab *Tab) submitSignIn(page string) {
	tab.T.Helper()
	form := tab.signIn
	tab.signIn = ""
	to, err := url.Parse(page)
	if err != nil {
		tab.T.Fatal(err)
	}
	tab.Do(chromedp.Navigate(to.Scheme + "://" + to.Host + "/ui/sign-in"))
	Evaluate[int64](tab, fmt.Sprintf("fetch('/ui/sign-in', {method: 'POST', "+
		"body: new URLSearchParams(%q)}).then(r => r.status)", form))
}
