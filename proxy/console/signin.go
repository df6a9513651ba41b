package console

import (
	"net/http"
	"strings"

	"github.com/underlay/underlay/proxy/access"
)

// signInData is the input of the template for the page to sign in.
type signInData struct{ Name, Next, Provider, Fault string }

// signInPage shows the form to sign in.
func (c *Console) signInPage(w http.ResponseWriter, r *http.Request) error {
	return c.show(w, r, http.StatusOK, "signin", "Sign in", signInData{
		Next: nextPage(r.URL.Query().Get("next")), Provider: c.o.Sessions.Provider()})
}

// nextPage returns the page to open after the sign-in. It is always one of the console.
func nextPage(wanted string) string {
	if strings.HasPrefix(wanted, Root) {
		return wanted
	}
	return Root
}

// signIn begins a session with a name and password, or a token.
func (c *Console) signIn(w http.ResponseWriter, r *http.Request) error {
	name, next := strings.TrimSpace(r.PostForm.Get("name")), nextPage(r.PostForm.Get("next"))
	session, err := c.o.Sessions.SignIn(r, name, r.PostForm.Get("password"))
	if err != nil {
		return c.show(w, r, c.logFailure(r, err), "signin", "Sign in", signInData{
			Name: name, Next: next, Provider: c.o.Sessions.Provider(), Fault: err.Error()})
	}
	return enter(w, r, session, next)
}

// enter opens a page with a new cookie.
func enter(w http.ResponseWriter, r *http.Request, cookie *http.Cookie, next string) error {
	if cookie != nil {
		http.SetCookie(w, cookie)
	}
	w.Header().Set("Cache-Control", "no-store")
	return seeOther(w, r, next)
}

// toProvider sends the browser to the OpenID Connect provider.
func (c *Console) toProvider(w http.ResponseWriter, r *http.Request) error {
	url, state, err := c.o.Sessions.BeginLogin(r, nextPage(r.URL.Query().Get("next")))
	if err != nil {
		return c.failLogin(w, r, err)
	}
	return enter(w, r, state, url)
}

// fromProvider begins the session of a person whom the provider has sent back.
func (c *Console) fromProvider(w http.ResponseWriter, r *http.Request) error {
	next, session, err := c.o.Sessions.FinishLogin(r)
	if err != nil {
		return c.failLogin(w, r, err)
	}
	return enter(w, r, session, nextPage(next))
}

// failLogin shows why the provider could not sign in, with the form for local users.
func (c *Console) failLogin(w http.ResponseWriter, r *http.Request, err error) error {
	return c.show(w, r, c.logFailure(r, err), "signin", "Sign in", signInData{Next: Root,
		Provider: c.o.Sessions.Provider(), Fault: err.Error()})
}

// accountData is the input of the template for the page of one's own account.
type accountData struct {
	Who         string
	HasPassword bool
	Session     bool
	Done, Fault string
}

func accountOf(r *http.Request) accountData {
	who := access.IdentityOf(r.Context())
	return accountData{Who: userText(who), HasPassword: who.Kind == access.KindUser,
		Session: who.Session}
}

// account shows the page of one's own account.
func (c *Console) account(w http.ResponseWriter, r *http.Request) error {
	d := accountOf(r)
	if r.URL.Query().Get("done") != "" {
		d.Done = "Password changed. All other browsers are signed out."
	}
	return c.show(w, r, http.StatusOK, "account", "Your account", d)
}

// changePassword changes one's own password.
func (c *Console) changePassword(w http.ResponseWriter, r *http.Request) error {
	session, err := c.o.Sessions.ChangePassword(r, r.PostForm.Get("old"), r.PostForm.Get("password"))
	if err != nil {
		d := accountOf(r)
		d.Fault = err.Error()
		return c.show(w, r, c.logFailure(r, err), "account", "Your account", d)
	}
	return enter(w, r, session, access.AccountPath+"?done=password")
}

// signOut ends the session.
func (c *Console) signOut(w http.ResponseWriter, r *http.Request) error {
	ended, err := c.o.Sessions.SignOut(r)
	if err != nil {
		return err
	}
	return enter(w, r, ended, access.SignInPath)
}
