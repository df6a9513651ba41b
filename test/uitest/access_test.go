package uitest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

// The console of a closed cluster offers users only what their credentials allow.
func TestCredentials(t *testing.T) {
	t.Parallel()
	b, c := browser.Open(t), itest.Start(t)
	admin := makeToken(t, c, "admin")
	c.As(admin)
	step(b, "session", c, keepsSession) // first, because the browser has no session yet
	step(b, "pins", c, offersPinActions)
	step(b, "files", c, showsFilesToReaders)
	t.Run("quota", func(t *testing.T) { exceedsQuota(b.In(t), c, admin) })
	step(b, "events", c, endsWithCredential)
}

// makeToken returns a new token with one scope.
func makeToken(t testing.TB, c *itest.Cluster, scope string) string {
	t.Helper()
	_, token, err := c.Peers[0].MakeToken("with "+scope, `"`+scope+`"`)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// keepsSession signs in once, and live updates keep working. After the credential is revoked, the
// page says that it is out of date.
func keepsSession(b *browser.Tab, c *itest.Cluster) {
	t := b.T
	id, token, err := c.Peers[0].MakeToken("viewer", `"read"`)
	if err != nil {
		t.Fatal(err)
	}
	url := c.Peers[1].API + "/ui/"

	b.Goto(url+"health", wide, "light")
	shoot(b, "console-sign-in")
	for wrong, fault := range map[string]string{"a wrong password": "rong user or password",
		"ul_" + strings.Repeat("0", 64): "token is unknown"} {
		b.Type("#name", "anybody")
		b.Type("#password", wrong)
		b.Click("#sign-in")
		says(b, live, "#fault", fault)
	}
	b.Type("#password", token)
	b.Click("#sign-in")
	says(b, live, "h1", "Health")
	b.Click("#account")
	b.Click("#sign-out")
	says(b, live, "h1", "Sign in")
	b.SignIn("anybody", token)
	b.Goto(url, wide, "light")
	says(b, live, "#summary", "3 of 3 peers answer")
	says(b, live, ".foot", "Signed in as token "+id+" (read)")
	pin(t, c.Peers[0], "during the session")
	says(b, live, ".figures dd", "1")
	b.ExpectOnlyHost(url)
	b.ExpectNoScriptErrors()
	if _, err := c.Peers[0].Do(http.MethodDelete, "/access/tokens/"+id); err != nil {
		t.Fatal(err)
	}
	says(b, live, "#stale", "This peer refuses to update the page (401).")
}

// endsWithCredential checks that live events end when the credential is revoked.
func endsWithCredential(b *browser.Tab, c *itest.Cluster) {
	id, token, err := c.Peers[0].MakeToken("follower", `"read"`)
	if err != nil {
		b.T.Fatal(err)
	}
	b.SignIn("anybody", token)
	b.Goto(c.Peers[1].API+"/ui/events", wide, "light")
	says(b, live, "#stream", "New events appear here as they happen.")
	if _, err := c.Peers[0].Do(http.MethodDelete, "/access/tokens/"+id); err != nil {
		b.T.Fatal(err)
	}
	says(b, live, "#stream", "You no longer have access.")
}

// offersPinActions checks that only owners see the actions of a pin, and that the changes of
// readers are refused. An invalid credential gives no access.
func offersPinActions(b *browser.Tab, c *itest.Cluster) {
	cid, owner := pin(b.T, c.Peers[0], "to be looked at"), makeToken(b.T, c, "pin")
	if status := tryAction(b.T, c.Peers[0].API+"/pins/"+cid, owner); status != http.StatusOK {
		b.T.Fatalf("pin it for the owner: %d", status)
	}
	c.Acked(cid)
	page := c.Peers[1].API + "/ui/pins/" + cid
	for _, who := range []struct {
		name, token     string
		offered         int64
		refused, answer int // HTTP status of actions with an empty form
	}{
		{"a wrong credential", "wrong", 1, // the sign-in form
			http.StatusUnauthorized, http.StatusUnauthorized},
		{"a reader", makeToken(b.T, c, "read"), 0, http.StatusForbidden, http.StatusForbidden},
		{"another user with the scope pin", makeToken(b.T, c, "pin"), 0, http.StatusBadRequest,
			http.StatusSeeOther},
		{"the owner", owner, 3, http.StatusBadRequest, http.StatusSeeOther},
	} {
		b.SignIn("anybody", who.token)
		b.Goto(page, wide, "light")
		text := browser.Evaluate[string](b, "document.body.innerText")
		if sees := strings.Contains(text, cid); sees != (who.token != "wrong") {
			b.T.Errorf("%s: the page says %q", who.name, text)
		}
		if offered := browser.Evaluate[int64](b,
			"document.querySelectorAll('main form, #unpin').length"); offered != who.offered {
			b.T.Errorf("%s: there are %d actions, want %d", who.name, offered, who.offered)
		}
		for action, want := range map[string]int{"": who.refused, "/unpin": who.refused,
			"/recover": who.answer} {
			if status := tryAction(b.T, page+action, who.token); status != want {
				b.T.Errorf("%s: POST %q: %d, want %d", who.name, action, status, want)
			}
		}
	}
}

// tryAction sends an empty form with a token.
func tryAction(t testing.TB, url, token string) int {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("anybody", token)
	resp, err := http.DefaultTransport.RoundTrip(req) // does not follow redirects
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

// showsFilesToReaders checks that readers see all files but no forms.
func showsFilesToReaders(b *browser.Tab, c *itest.Cluster) {
	if err := c.Peers[1].WriteFile("/f", []byte("content")); err != nil {
		b.T.Fatal(err)
	}
	b.SignIn("anybody", makeToken(b.T, c, "read"))
	for _, path := range []string{"add", "files", "files?path=/f"} {
		b.Goto(c.Peers[0].API+"/ui/"+path, wide, "light")
		counts(b, 0, 0, "form, summary, input")
	}
	says(b, live, ".crumbs", "f")
	shoot(b, "console-files-reader")
}

// exceedsQuota checks that an upload beyond a quota shows the reason.
func exceedsQuota(b *browser.Tab, c *itest.Cluster, admin string) {
	b.SignIn("anybody", limitedToken(b.T, c.Peers[0], admin))
	b.Goto(c.Peers[0].API+"/ui/add", wide, "light")
	choosePin(b)
	b.ChooseFiles("#upload-files", sparse(b.T, 5<<20))
	b.Click("form.upload button.main")
	says(b, time.Minute, "#outcome", "Upload failed")
	shoot(b, "console-add-quota")
	if status := b.StatusOf("/ui/upload"); status != http.StatusInsufficientStorage {
		b.T.Errorf("status %d", status)
	}
	says(b, live, "#outcome", "max_bytes")
	says(b, live, "#outcome", "1 file or folder was stored")
}

// limitedToken creates a token with a small quota.
func limitedToken(t testing.TB, p *itest.Peer, admin string) string {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, p.REST+"/access/tokens",
		strings.NewReader(`{"name": "little", "scopes": ["add", "pin"], "max_bytes": 1500}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+admin)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var made struct{ Token string }
	if err := json.NewDecoder(resp.Body).Decode(&made); err != nil || made.Token == "" {
		t.Fatalf("%s, %v", resp.Status, err)
	}
	return made.Token
}
