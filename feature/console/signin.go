package console

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/underlay/underlay/feature/accounts"
)

// signInPages has the pages that begin and end sessions, and show the user's own account.
type signInPages struct{ sessions *accounts.Guard }

func (pg *signInPages) routes() []route {
	page := pg.signInPage
	return []route{
		{"GET", accounts.SignInPath, page},
		{"POST", accounts.SignInPath, withForm(pg.signIn).orShow(page)},
		{"GET", accounts.SignInPath + "/provider", handler(pg.toProvider).orShow(page)},
		{"GET", accounts.ReturnPath, handler(pg.fromProvider).orShow(page)},
		{"GET", accounts.AccountPath, accountPage},
		{"POST", accounts.AccountPath, withForm(pg.changePassword).orShow(accountPage)},
		{"POST", accounts.AccountPath + "/sign-out", pg.signOut},
	}
}

// signInPage shows the sign-in form.
func (pg *signInPages) signInPage(c *call) error {
	return c.show("signin", "Sign in", struct{ Next, Provider string }{
		nextPage(cmp.Or(c.form.Get("next"), c.r.URL.Query().Get("next"))), pg.sessions.Provider()})
}

// nextPage returns the page to open after the sign-in. It is always a console page.
func nextPage(wanted string) string {
	if strings.HasPrefix(wanted, Root) {
		return wanted
	}
	return Root
}

// signIn begins a session with a name and password, or a token.
func (pg *signInPages) signIn(c *call) error {
	session, err := pg.sessions.SignIn(c.r, c.field("name"), c.form.Get("password"))
	if err != nil {
		return err
	}
	return redirectWithCookie(c, nextPage(c.form.Get("next")), session)
}

// redirectWithCookie sets a cookie, unless it is nil, and redirects to the next page.
func redirectWithCookie(c *call, next string, cookie *http.Cookie) error {
	if cookie != nil {
		http.SetCookie(c.w, cookie)
	}
	c.w.Header().Set("Cache-Control", "no-store")
	return c.seeOther(next)
}

// toProvider sends the browser to the OpenID Connect provider.
func (pg *signInPages) toProvider(c *call) error {
	c.logged = true
	provider, cookie, err := pg.sessions.BeginLogin(c.r, nextPage(c.r.URL.Query().Get("next")))
	if err != nil {
		return err
	}
	return redirectWithCookie(c, provider, cookie)
}

// fromProvider begins the session of a user who returns from the OpenID Connect provider. It may
// instead send the browser to the provider again.
func (pg *signInPages) fromProvider(c *call) error {
	c.logged = true
	next, cookie, err := pg.sessions.FinishLogin(c.r)
	// After a failed sign-in, remove any session cookies that pages outside the console have set. They
	// would make the next sign-in fail too.
	if err != nil {
		accounts.RemovePlanted(c.w, c.r)
		return err
	}
	// next is a console page, because toProvider checked it when the sign-in began.
	return redirectWithCookie(c, next, cookie)
}

// accountPage shows the user's own account.
func accountPage(c *call) error { return c.show("account", "Your account", nil) }

// changePassword changes the user's own password.
func (pg *signInPages) changePassword(c *call) error {
	session, err := pg.sessions.ChangePassword(c.r, c.form.Get("old"), c.form.Get("password"))
	if err != nil {
		return err
	}
	return redirectWithCookie(c, accounts.AccountPath+"?done=password", session)
}

// signOut ends the session.
func (pg *signInPages) signOut(c *call) error {
	ended, err := pg.sessions.SignOut(c.r)
	if err != nil {
		return err
	}
	return redirectWithCookie(c, accounts.SignInPath, ended)
}
