package browser

import (
	"fmt"
	"net/url"

	"github.com/chromedp/chromedp"
)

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
