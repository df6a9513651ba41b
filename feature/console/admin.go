package console

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// adminRoot is the path of the Admin page. The routes of its forms are below it.
const adminRoot = Root + "admin"

// adminPages is the area Admin: credentials, members, backups, settings and the audit log.
type adminPages struct {
	sessions *accounts.Guard
	backups  Backups
	settings func() ([]Setting, error)
	audit    rest.Audit
	apiURL   string
}

func (pg *adminPages) routes() []route {
	page := withLeader(pg.adminPage)
	return []route{
		{"GET", adminRoot, page},
		{"GET", adminRoot + "/settings", pg.settingsPage},
		{"GET", adminRoot + "/audit", withOverview(pg.auditPage)},
		{"POST", adminRoot + "/tokens", withForm(pg.createToken).orShow(page)},
		{"POST", adminRoot + "/users", withForm(pg.createUser).orShow(page)},
		{"POST", adminRoot + "/revoke", withForm(revoke).orShow(page)},
		{"POST", adminRoot + "/members", withForm(withLeader(removeMember)).orShow(page)},
		{"POST", adminRoot + "/members/keep", withForm(cancelDrain).orShow(page)},
		{"POST", adminRoot + "/collect", handler(pg.collect).orShow(page)},
		{"GET", backupRoot, withLeader(pg.backupPage)},
		{"POST", backupRoot, handler(pg.startBackup).orShow(page)},
	}
}

// adminData is the input of the template for the Admin page.
type adminData struct {
	Open        bool // no tokens or users exist yet, and the user got in without a credential
	Done        notice
	Backups     backupData
	Rights      []option
	Credentials []credential
	NewToken    *api.Grant // a token that was just created; it is never shown again
	Snippet     string     // commands that use NewToken
	NewAccount  string     // a note on which account NewToken belongs to; may be empty
	Collected   []collectionResult
	Deleted     int // the number of blocks that garbage collection removed, over all peers
}

// credential is a token or a user, as the Admin page lists it.
type credential struct {
	api.Grant
	Kind      string
	Remaining string // a text about the access that the account keeps if this is revoked
}

// collectionResult is the outcome of a garbage collection on one peer. Fault is empty on success.
type collectionResult struct{ Peer, Fault string }

func (pg *adminPages) adminPage(c *call) error { return pg.showAdmin(c, adminData{}) }

// showAdmin renders the Admin page. The caller may put the result of an action in d.
func (pg *adminPages) showAdmin(c *call, d adminData) error {
	owners, err := accountsByID(c)
	if err != nil {
		return err
	}
	for kind, route := range map[string]string{"token": tokensRoute, "user": usersRoute} {
		var found []api.Grant
		if err := c.callAPI(http.MethodGet, route, nil, &found); err != nil {
			return err
		}
		for _, one := range found {
			one.ID = cmp.Or(one.ID, one.Name)
			// Omit derived tokens, because they are revoked with their parent token.
			if one.Parent == "" {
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
	d.Backups = pg.readBackups(c)
	d.Rights = scopeOptions()
	d.Open = len(d.Credentials) == 0 && isAnonymous(c)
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
func accountsByID(c *call) (map[string]api.Account, error) {
	var all []api.Account
	if err := c.callAPI(http.MethodGet, accountsRoute, nil, &all); err != nil {
		return nil, err
	}
	byID := make(map[string]api.Account, len(all))
	for _, a := range all {
		byID[a.ID] = a
	}
	return byID, nil
}

// isAnonymous reports whether the user got in without a credential.
func isAnonymous(c *call) bool {
	kind := accounts.IdentityOf(c.ctx).Kind
	return kind == accounts.KindAnybody || kind == accounts.KindCertificate
}

// backToAdmin redirects to a section of the Admin page. The page then shows a notice that the given
// action has succeeded.
func backToAdmin(c *call, action, section string) error {
	return c.seeOther(adminRoot + "?done=" + action + "#" + section)
}

// createToken creates a token, and shows it with commands that use it.
func (pg *adminPages) createToken(c *call) error {
	created, err := createCredential(c, tokensRoute)
	if err != nil {
		return err
	}
	return pg.showAdmin(c, adminData{NewToken: &created, Snippet: snippet(c.r, pg.apiURL, created)})
}

func (pg *adminPages) createUser(c *call) error {
	created, err := createCredential(c, usersRoute)
	if err != nil {
		return err
	}
	// The first user ends anonymous access, so sign the browser in as that user.
	if isAnonymous(c) {
		session, err := pg.sessions.SignIn(c.r, c.field("name"), c.form.Get("password"))
		if err == nil && session != nil {
			http.SetCookie(c.w, session)
		}
	}
	return backToAdmin(c, "user&name="+url.QueryEscape(created.Name), "access")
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
	return deleteResource(c, route, action, "access")
}

// deleteResource sends DELETE to an API route, for the ID in the form. It then redirects to a
// section of the Admin page.
func deleteResource(c *call, route, action, section string) error {
	route += "/" + url.PathEscape(c.form.Get("id"))
	if err := c.callAPI(http.MethodDelete, route, nil, nil); err != nil {
		// Remove the advice to force the deletion, because the console has no such option.
		text := strings.TrimSuffix(err.Error(), accounts.ForceAdvice)
		text = strings.TrimSuffix(text, peer.ForceAdvice)
		return fault.Errorf(fault.Status(err), "%s", text)
	}
	return backToAdmin(c, action, section)
}

// collect runs a garbage collection on all peers.
func (pg *adminPages) collect(c *call) error {
	var all struct {
		PeerMap map[string]struct {
			Peername string `json:"Peername"`
			Keys     []struct {
				Error string `json:"Error"`
			} `json:"Keys"`
			Error string `json:"Error"`
		} `json:"peer_map"`
	}
	if err := c.callAPI(http.MethodPost, "/ipfs/gc", nil, &all); err != nil {
		return err
	}
	var d adminData
	for id, one := range all.PeerMap {
		peer := collectionResult{Peer: cmp.Or(one.Peername, id), Fault: one.Error}
		for _, key := range one.Keys {
			if key.Error == "" {
				d.Deleted++
			} else {
				peer.Fault = cmp.Or(peer.Fault, key.Error)
			}
		}
		d.Collected = append(d.Collected, peer)
	}
	slices.SortFunc(d.Collected, func(a, b collectionResult) int {
		return cmp.Compare(a.Peer, b.Peer)
	})
	return pg.showAdmin(c, d)
}

// auditShown is how many entries the audit log page shows.
const auditShown = 500

// auditPage shows the audit log, with the latest entry first.
func (pg *adminPages) auditPage(c *call) error {
	q := api.AuditQuery{Limit: auditShown, NoPins: !c.r.URL.Query().Has("pins")}
	// Unlike c.ctx, the request's own context never allows a stale read.
	entries, err := pg.audit.Entries(c.r.Context(), q)
	if err != nil {
		return err
	}
	slices.Reverse(entries)
	return c.show("audit", "Audit log", entries)
}

// Setting is an effective setting of this peer.
type Setting struct {
	Path, Value, Source, Doc string
	Default                  bool
}

// settingsPage shows the settings of this peer, the changed ones first.
func (pg *adminPages) settingsPage(c *call) error {
	all, err := pg.settings()
	if err != nil {
		return err
	}
	var d struct{ Own, Others []Setting }
	for _, s := range all {
		s.Value = strings.TrimSpace(s.Value)
		if s.Default {
			d.Others = append(d.Others, s)
		} else {
			d.Own = append(d.Own, s)
		}
	}
	return c.show("settings", "Settings", d)
}
