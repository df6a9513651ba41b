package itest

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// A token without --files changes neither the shared files nor the name of self, through any API
// and any peer. It still reads them, and publishes under its own keys.
func testSharedFilesNeedTheFlag(t *testing.T, c *Cluster) {
	admin, u := c.Peers[0].As(adminToken), c.shell()
	u.env = append(u.env, "UNDERLAY_TOKEN="+adminToken, "UNDERLAY_API="+admin.API)
	c.must(nil, admin.WriteFile("/books/ledger", []byte("ledger")))
	var app, issued, root api.Grant
	admin.postFor(t, "/access/tokens", `{"name": "app", "scopes": ["add", "pin"]}`, &app)
	admin.As(app.Token).postFor(t, "/token", "", &issued)
	admin.postFor(t, "/access/tokens", `{"name": "root", "scopes": ["admin"]}`, &root)
	for i, token := range []string{app.Token, issued.Token, root.Token} {
		p := c.Peers[i%len(c.Peers)].As(token)
		for way, err := range changesOfSharedFiles(p) {
			expectNeedsFiles(t, way+" through "+p.Name, err)
		}
		for _, options := range [][]string{nil, {"offline=true"}, {"key=self"}} {
			expectNeedsFiles(t, fmt.Sprint("name/publish ", options), publishSelf(p, "app", options...))
		}
		if got, err := p.ReadFile("/books/ledger"); got != "ledger" {
			t.Errorf("the ledger through %s: %q, %v", p.Name, got, err)
		}
	}
	restricted := c.Follower().As(app.Token)
	_, err := restricted.RPCOn(c.Leader().ID, "name/publish", "/ipfs/"+InlineCID("app"),
		"allow-offline=true")
	expectNeedsFiles(t, "a forwarded name/publish", err)
	c.must(restricted.RPC("key/gen", "of-app"))
	c.must(nil, publishSelf(restricted, "app", "key=of-app"))
	c.must(restricted.RPC("key/rm", "of-app"))

	// The flag belongs to the token, so the name of self stays closed when the account owns it.
	allowed := restricted.As(strings.TrimSpace(
		u.must("token", "create", "-q", "--scope=add,pin", "--files", "--for", app.Account, "writer")))
	c.must(nil, publishSelf(allowed, "writer"))
	c.must(nil, allowed.WriteFile("/books/note", []byte("note")))
	self := allowed.mustField(t, "Name", "name/publish", "/ipfs/"+InlineCID("writer"),
		"allow-offline=true")
	expectNeedsFiles(t, "name/publish by ID", publishSelf(restricted, "app", "key="+self))
	for _, address := range []string{"self", self} {
		_, err := restricted.post("/names/"+address, fmt.Sprintf(`{"cid": %q}`, InlineCID("app")))
		expectNeedsFiles(t, "a new version of "+address, err)
		_, err = restricted.Do(http.MethodDelete, "/names/"+address)
		expectNeedsFiles(t, "the removal of "+address, err)
	}

	for p, offered := range map[*Peer]bool{restricted: false, allowed: true} {
		page, err := p.Do(http.MethodGet, p.API+"/ui/names/"+self)
		if err != nil || strings.Contains(string(page), `<button name="do"`) != offered ||
			strings.Contains(string(page), "--files") == offered {
			t.Errorf("the page of self, want forms %t: %v\n%s", offered, err, page)
		}
	}

	expectFilesColumn(t, u, app.ID, "no")
	u.must("token", "update", "--files", app.ID)
	expectFilesColumn(t, u, app.ID, "yes")
	c.must(restricted.RPC("files/rm", "/books", "recursive=true"))
	u.must("token", "update", "--files=false", app.ID)
	expectNeedsFiles(t, "a write after --files=false", restricted.WriteFile("/late", []byte("late")))
	c.postForm(admin, "/ui/admin/tokens",
		url.Values{"name": {"by-form"}, "may": {"add,pin"}, "files": {"1"}})
	expectFilesColumn(t, u, "by-form", "yes")
}

// changesOfSharedFiles tries each way to change the folder /books, and returns the errors.
func changesOfSharedFiles(p *Peer) map[string]error {
	errs := make(map[string]error)
	for _, command := range []string{"rm?recursive=true&arg=/books", "mkdir?arg=/books/new",
		"mv?arg=/books&arg=/moved", "cp?arg=/books/ledger&arg=/books/copy", "flush",
		"chmod?arg=0600&arg=/books/ledger", "touch?arg=/books/ledger",
		"chcid?cid-version=1&arg=/books", "chroot?confirm=true"} {
		_, errs[command] = p.Do(http.MethodPost, p.API+"/api/v0/files/"+command)
	}
	errs["write"] = p.WriteFile("/books/ledger", []byte("forged"))
	_, errs["add"] = p.Upload("add?to-files=/books/", []byte("added"))
	for action, form := range map[string]string{"remove": "path=/books/ledger",
		"folder": "path=/books&name=new"} {
		_, errs["console "+action] = p.send(http.MethodPost, p.API+"/ui/files/"+action,
			strings.NewReader(form), "application/x-www-form-urlencoded")
	}
	errs["console upload"] = spillRig{tight: p, name: "new"}.postForm(
		p.API+"/ui/files/upload?path=/books", nil, []byte("uploaded"))
	return errs
}

// publishSelf publishes a text with kubo's command, under self unless an option names a key.
func publishSelf(p *Peer, text string, options ...string) error {
	_, err := p.RPC("name/publish",
		append([]string{"/ipfs/" + InlineCID(text), "allow-offline=true"}, options...)...)
	return err
}

func expectNeedsFiles(t testing.TB, what string, err error) {
	t.Helper()
	if !isStatus(err, http.StatusForbidden) || !strings.Contains(err.Error(), "--files") {
		t.Errorf("%s: %v, want 403 and the flag", what, err)
	}
}

// expectFilesColumn checks the last cell of the first row of "token ls" that has a text.
func expectFilesColumn(t *testing.T, u *commandLine, text, want string) {
	t.Helper()
	for row := range strings.Lines(u.must("token", "ls")) {
		if cells := strings.Fields(row); strings.Contains(row, text) {
			if cells[len(cells)-1] != want {
				t.Errorf("token ls has the row %q, want %s at its end", row, want)
			}
			return
		}
	}
	t.Errorf("token ls lacks %s", text)
}

// uploadFor uploads the file letter.txt in the console, for an audience.
func uploadFor(p *Peer, who, text string) error {
	return spillRig{tight: p, name: "letter.txt"}.postForm(p.API+"/ui/upload",
		map[string]string{"who": who}, []byte(text))
}

// privateFilesOf returns the console's path of the caller's private files.
func privateFilesOf(t testing.TB, p *Peer) string {
	t.Helper()
	var all []api.Bucket
	err := p.get("/buckets", &all)
	for _, b := range all {
		if strings.HasPrefix(b.Name, "private-files-") {
			return "/ui/buckets/" + b.Name
		}
	}
	t.Fatalf("no private files among %+v: %v", all, err)
	return ""
}

// readLetter downloads the file of uploadFor.
func readLetter(p *Peer, privateFiles string) (string, error) {
	text, err := p.Do(http.MethodGet, p.API+privateFiles+"/object?key=letter.txt")
	return string(text), err
}

// The private files of a removed user go to a new one only if the request names their account.
func testNewUserWithAnOldName(t *testing.T, c *Cluster) {
	const password = "the password of alex"
	admin := c.Peers[0].As(adminToken)
	alex := c.signed(func(r *http.Request) { r.SetBasicAuth("alex", password) })[1]
	add := func(account string) {
		c.postForm(admin, "/ui/admin/users",
			url.Values{"name": {"alex"}, "password": {password}, "may": {"add,pin"}, "for": {account}})
	}
	add("")
	c.must(nil, uploadFor(alex, "me", "diagnosis"))
	files := privateFilesOf(t, alex)
	for _, account := range []string{"", "user alex"} {
		c.must(admin.Do(http.MethodDelete, "/access/users/alex"))
		add(account)
		got, err := readLetter(alex, files)
		if account == "" && !isStatus(err, http.StatusNotFound) || account != "" && got != "diagnosis" {
			t.Errorf("the letter, with the account %q: %q, %v", account, got, err)
		}
	}
}

// A console without a sign-in takes no private files by either form, and shows those that it has.
func testOnlyMeNeedsASignIn(t *testing.T, c *Cluster) {
	p := c.Peers[0]
	c.must(nil, uploadFor(p, "link", "stored earlier"))
	files := privateFilesOf(t, p)
	for way, err := range map[string]error{"Add": uploadFor(p, "me", "new"),
		"the bucket": spillRig{tight: p, name: "new"}.postForm(p.API+files+"/upload", nil, []byte("new"))} {
		if !isStatus(err, http.StatusForbidden) || !strings.Contains(err.Error(), "no sign-in") {
			t.Errorf("an upload from the page of %s: %v, want 403", way, err)
		}
	}
	for path, parts := range map[string]struct{ has, lacks string }{
		"/ui/add": {`value="link"`, `value="me"`}, files: {"letter.txt", files + "/upload"}} {
		page, err := p.Do(http.MethodGet, p.API+path)
		if !strings.Contains(string(page), parts.has) || strings.Contains(string(page), parts.lacks) {
			t.Errorf("%s, want %+v: %v\n%s", path, parts, err, page)
		}
	}
	if got, err := readLetter(p, files); got != "stored earlier" {
		t.Errorf("the earlier file: %q, %v", got, err)
	}
}
