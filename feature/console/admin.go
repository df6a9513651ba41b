package console

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/fault"
)

// adminRoot is the path of the Admin page. The routes of its forms are below it.
const adminRoot = Root + "admin"

// adminData is the input of the template for the Admin page.
type adminData struct {
	Open        bool // no credentials are required yet
	Done        notice
	Backups     backupData
	Rights      []option
	Credentials []credential
	NewToken    *wire.Grant // the page shows it only once
	Snippet     string      // commands that use NewToken
	NewAccount  string      // explains the account of NewToken, if that may be a surprise
	Collected   []collected
	Deleted     int // blocks on all peers
}

// credential is a token or a user.
type credential struct {
	wire.Grant
	Kind      string
	Remaining string // the access that its account has without it
}

// collected is the error of a garbage collection on one peer, if any.
type collected struct{ Peer, Fault string }

func adminPage(c *call) error { return c.showAdmin(adminData{}) }

// showAdmin shows the page with the result of an action in d.
func (c *call) showAdmin(d adminData) error {
	owners, err := c.accountsByID()
	if err != nil {
		return err
	}
	for kind, route := range map[string]string{"token": tokensRoute, "user": usersRoute} {
		var found []wire.Grant
		if err := c.callAPI(http.MethodGet, route, nil, &found); err != nil {
			return err
		}
		for _, one := range found {
			one.ID = cmp.Or(one.ID, one.Name)
			if one.Parent == "" { // revocation includes children
				remaining := human.RemainingAccess(owners[one.Account], kind+" "+one.ID)
				d.Credentials = append(d.Credentials, credential{one, kind, remaining})
			}
		}
	}
	slices.SortFunc(d.Credentials, func(a, b credential) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	if d.NewToken != nil {
		d.NewAccount = human.AccountOfToken(*d.NewToken, slices.Collect(maps.Values(owners)))
	}
	d.Backups = c.readBackups()
	d.Rights = rights()
	d.Open = len(d.Credentials) == 0 && c.isAnonymous()
	d.Done = noticeOf(c.r)
	q := c.r.URL.Query()
	if q.Get("done") == "revoked" {
		d.Done.Text += " " + human.RemainingAccess(owners[q.Get("account")])
	}
	if q.Get("done") == "user" && slices.ContainsFunc(d.Credentials,
		func(one credential) bool { return one.Kind == "user" && one.Name == q.Get("name") }) {
		d.Done.Text = q.Get("name") + " can sign in now."
	}
	return c.show("admin", "Admin", d)
}

// accountsByID returns all accounts.
func (c *call) accountsByID() (map[string]wire.Account, error) {
	var all []wire.Account
	if err := c.callAPI(http.MethodGet, accountsRoute, nil, &all); err != nil {
		return nil, err
	}
	byID := make(map[string]wire.Account, len(all))
	for _, a := range all {
		byID[a.ID] = a
	}
	return byID, nil
}

// isAnonymous reports whether the user got in without a credential.
func (c *call) isAnonymous() bool {
	kind := accounts.IdentityOf(c.ctx).Kind
	return kind == accounts.KindAnybody || kind == accounts.KindCertificate
}

// backToAdmin redirects to a section of the page, with the notice of an action.
func (c *call) backToAdmin(action, section string) error {
	return c.seeOther(adminRoot + "?done=" + action + "#" + section)
}

// createToken creates a token, and shows it with commands that use it.
func createToken(c *call) error {
	created, err := c.createCredential(tokensRoute)
	if err != nil {
		return err
	}
	return c.showAdmin(adminData{NewToken: &created, Snippet: snippet(c.r, created)})
}

func createUser(c *call) error {
	created, err := c.createCredential(usersRoute)
	if err != nil {
		return err
	}
	if c.isAnonymous() { // creating the first user ends open access, so sign them in
		session, err := c.o.Sessions.SignIn(c.r, c.field("name"), c.form.Get("password"))
		if err == nil && session != nil {
			http.SetCookie(c.w, session)
		}
	}
	return c.backToAdmin("user&name="+url.QueryEscape(created.Name), "access")
}

// revoke revokes a token or deletes a user.
func revoke(c *call) error {
	route := tokensRoute
	if c.form.Get("kind") == "user" {
		route = usersRoute
	}
	action := "revoked"
	if account := c.form.Get("account"); account != "" {
		action += "&account=" + url.QueryEscape(account)
	}
	return c.delete(route, action, "access")
}

// delete deletes the resource below route that the form names.
func (c *call) delete(route, action, section string) error {
	route += "/" + url.PathEscape(c.form.Get("id"))
	if err := c.callAPI(http.MethodDelete, route, nil, nil); err != nil {
		// The console cannot force, so it does not advise that.
		text := strings.TrimSuffix(err.Error(), accounts.ForceAdvice)
		text = strings.TrimSuffix(text, peer.ForceAdvice)
		return fault.Errorf(fault.Status(err), "%s", text)
	}
	return c.backToAdmin(action, section)
}

// collect runs a garbage collection on all peers.
func collect(c *call) error {
	var all struct {
		PeerMap map[string]struct {
			Peername string
			Keys     []struct{ Error string }
			Error    string
		} `json:"peer_map"`
	}
	if err := c.callAPI(http.MethodPost, "/ipfs/gc", nil, &all); err != nil {
		return err
	}
	var d adminData
	for id, one := range all.PeerMap {
		peer := collected{Peer: cmp.Or(one.Peername, id), Fault: one.Error}
		for _, key := range one.Keys {
			if key.Error == "" {
				d.Deleted++
			} else {
				peer.Fault = cmp.Or(peer.Fault, key.Error)
			}
		}
		d.Collected = append(d.Collected, peer)
	}
	slices.SortFunc(d.Collected, func(a, b collected) int { return cmp.Compare(a.Peer, b.Peer) })
	return c.showAdmin(d)
}
