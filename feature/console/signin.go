package console

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/underlay/underlay/feature/accounts"
)

// signInPage shows the sign-in form.
func signInPage(c *call) error {
	return c.show("signin", "Sign in", struct{ Next, Provider string }{
		nextPage(cmp.Or(c.form.Get("next"), c.r.URL.Query().Get("next"))), c.o.Sessions.Provider()})
}

// nextPage returns the page to open after the sign-in. It is always a console page.
func nextPage(wanted string) string {
	if strings.HasPrefix(wanted, Root) {
		return wanted
	}
	return Root
}

// signIn begins a session with a name and password, or a token.
func signIn(c *call) error {
	session, err := c.o.Sessions.SignIn(c.r, c.field("name"), c.form.Get("password"))
	if err != nil {
		return err
	}
	return c.enter(nextPage(c.form.Get("next")), session)
}

// enter opens a page with a new cookie.
func (c *call) enter(next string, cookie *http.Cookie) error {
	if cookie != nil {
		http.SetCookie(c.w, cookie)
	}
	c.w.Header().Set("Cache-Control", "no-store")
	return c.seeOther(next)
}

// toProvider sends the browser to the OpenID Connect provider.
func toProvider(c *call) error {
	c.logged = true
	provider, cookie, err := c.o.Sessions.BeginLogin(c.r, nextPage(c.r.URL.Query().Get("next")))
	if err != nil {
		return err
	}
	return c.enter(provider, cookie)
}

// fromProvider begins the session of a user who returns from the provider, or sends the browser
// there again.
func fromProvider(c *call) error {
	c.logged = true
	next, cookie, err := c.o.Sessions.FinishLogin(c.r)
	if err != nil { // a planted session would block the next attempt too
		accounts.RemovePlanted(c.w, c.r)
		return err
	}
	return c.enter(next, cookie) // toProvider has checked the page
}

// accountPage shows the user's own account.
func accountPage(c *call) error { return c.show("account", "Your account", nil) }

// changePassword changes the user's own password.
func changePassword(c *call) error {
	session, err := c.o.Sessions.ChangePassword(c.r, c.form.Get("old"), c.form.Get("password"))
	if err != nil {
		return err
	}
	return c.enter(accounts.AccountPath+"?done=password", session)
}

// signOut ends the session.
func signOut(c *call) error {
	ended, err := c.o.Sessions.SignOut(c.r)
	if err != nil {
		return err
	}
	return c.enter(accounts.SignInPath, ended)
}
