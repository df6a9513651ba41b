package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
)

// adminRoot is the path of the Admin page. The routes of its forms are below it.
const adminRoot = Root + "admin"

// adminData is the input of the template for the Admin page.
type adminData struct {
	Open        bool // no credentials are required yet
	Rights      []right
	Token       credentialForm
	User        credentialForm
	NewToken    *newToken
	Credentials []credentialRow
	Members     []wire.PeerOverview
	Backup      string // file name
	Collected   []collected
	Done        string
	Fault       string // of an action without a form of its own
}

// newToken is a token that has just been created. The page shows it only once.
type newToken struct{ Name, Secret, Snippet string }

// collected is the result of a garbage collection on one peer.
type collected struct {
	Peer   string
	Blocks int
	Fault  string
}

// admin shows the Admin page.
func (c *Console) admin(w http.ResponseWriter, r *http.Request) error {
	return c.showAdmin(w, r, http.StatusOK, adminData{Done: r.URL.Query().Get("done")})
}

// showAdmin shows the page with the result of an action in d.
func (c *Console) showAdmin(w http.ResponseWriter, r *http.Request, status int,
	d adminData) error {
	o, err := c.o.Overview.Overview(r.Context())
	if err != nil {
		return err
	}
	d.Members, d.Rights = o.Peers, rights()
	d.User.Rights = cmp.Or(d.User.Rights, "add,pin")
	d.Backup = "underlay-" + o.At.UTC().Format("2006-01-02-1504") + ".backup"
	for kind, route := range map[string]string{"token": tokensRoute, "user": usersRoute} {
		var found []wire.Grant
		if err := c.callAPI(r.Context(), http.MethodGet, route, nil, &found); err != nil {
			return err
		}
		for _, one := range found {
			if one.Parent == "" { // a revocation includes the children
				d.Credentials = append(d.Credentials, newCredentialRow(kind, one, o.At))
			}
		}
	}
	slices.SortFunc(d.Credentials, func(a, b credentialRow) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	user := access.IdentityOf(r.Context()).Kind
	d.Open = len(d.Credentials) == 0 && (user == access.KindAnybody || user == access.KindCertificate)
	return c.show(w, r, status, "admin", "Admin", d)
}

// backToAdmin redirects to a section of the page, with a message.
func backToAdmin(w http.ResponseWriter, r *http.Request, text, section string) error {
	return seeOther(w, r, adminRoot+"?"+url.Values{"done": {text}}.Encode()+"#"+section)
}

// createToken creates a token, and shows it with commands that use it.
func (c *Console) createToken(w http.ResponseWriter, r *http.Request) error {
	form, created, err := c.createCredential(r, tokensRoute)
	if err != nil {
		form.Fault = err.Error()
		return c.showAdmin(w, r, c.logFailure(r, err), adminData{Token: form})
	}
	return c.showAdmin(w, r, http.StatusOK, adminData{NewToken: &newToken{created.Name, created.Token,
		snippet(r, created)}})
}

// createUser creates a user.
func (c *Console) createUser(w http.ResponseWriter, r *http.Request) error {
	form, created, err := c.createCredential(r, usersRoute)
	if err != nil {
		form.Fault, form.Password = err.Error(), ""
		return c.showAdmin(w, r, c.logFailure(r, err), adminData{User: form})
	}
	if who := access.IdentityOf(r.Context()).Kind; who == access.KindAnybody ||
		who == access.KindCertificate { // the first user closes the cluster, and stays signed in
		session, err := c.o.Sessions.SignIn(r, form.Name, form.Password)
		if err == nil && session != nil {
			http.SetCookie(w, session)
		}
	}
	return backToAdmin(w, r, created.Name+" can sign in now.", "access")
}

func (c *Console) createCredential(r *http.Request,
	route string) (form credentialForm, created wire.Grant, err error) {
	form = readCredentialForm(r.PostForm)
	wanted, err := form.request()
	if err == nil {
		err = c.callAPI(r.Context(), http.MethodPost, route, wanted, &created)
	}
	return form, created, err
}

// revoke revokes a token or deletes a user.
func (c *Console) revoke(w http.ResponseWriter, r *http.Request) error {
	route := tokensRoute
	if r.PostForm.Get("kind") == "user" {
		route = usersRoute
	}
	return c.delete(w, r, route, " no longer has access.", "access")
}

// removeMember removes a peer from the cluster.
func (c *Console) removeMember(w http.ResponseWriter, r *http.Request) error {
	return c.delete(w, r, "/peers", " is no longer a member.", "members")
}

// delete deletes the resource below route that the form names. The message begins with its name.
func (c *Console) delete(w http.ResponseWriter, r *http.Request, route, message,
	section string) error {
	err := c.callAPI(r.Context(), http.MethodDelete, route+"/"+url.PathEscape(r.PostForm.Get("id")),
		nil, nil)
	if err != nil {
		return c.showAdmin(w, r, c.logFailure(r, err), adminData{Fault: err.Error()})
	}
	return backToAdmin(w, r, r.PostForm.Get("name")+message, section)
}

// collect runs a garbage collection on all peers.
func (c *Console) collect(w http.ResponseWriter, r *http.Request) error {
	var all struct {
		PeerMap map[string]struct {
			Peername string
			Keys     []struct{ Error string }
			Error    string
		} `json:"peer_map"`
	}
	if err := c.callAPI(r.Context(), http.MethodPost, "/ipfs/gc", nil, &all); err != nil {
		return c.showAdmin(w, r, c.logFailure(r, err), adminData{Fault: err.Error()})
	}
	var d adminData
	for id, one := range all.PeerMap {
		peer := collected{Peer: cmp.Or(one.Peername, id), Fault: one.Error}
		for _, key := range one.Keys {
			if key.Error == "" {
				peer.Blocks++
			} else {
				peer.Fault = cmp.Or(peer.Fault, key.Error)
			}
		}
		d.Collected = append(d.Collected, peer)
	}
	slices.SortFunc(d.Collected, func(a, b collected) int { return cmp.Compare(a.Peer, b.Peer) })
	return c.showAdmin(w, r, http.StatusOK, d)
}

// Total returns how many blocks all peers have deleted.
func (d adminData) Total() string {
	n := 0
	for _, one := range d.Collected {
		n += one.Blocks
	}
	return human.Plural(n, "block")
}
