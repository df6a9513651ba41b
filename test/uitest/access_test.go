package uitest

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

// The console of a closed cluster asks for a credential once, and live updates keep working. After
// the credential is revoked, the page says that it is out of date.
func TestCredentials(t *testing.T) {
	b := browser.Open(t)
	c := itest.Start(t)
	_, admin, err := c.Peers[0].MakeToken("administrator", `"admin"`)
	if err != nil {
		t.Fatal(err)
	}
	c.As(admin)
	id, token, err := c.Peers[0].MakeToken("viewer", `"read"`)
	if err != nil {
		t.Fatal(err)
	}
	url := c.Peers[1].API + "/ui/"

	b.Goto(url+"health", wide, "light")
	b.Shoot("console-sign-in")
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
	c.Kill(c.Peers[2])
	says(b, live, "#summary", "2 of 3 peers answer")
	b.OnlyAsked(url)
	b.NoFaults()
	if _, err := c.Peers[0].Do(http.MethodDelete, "/access/tokens/"+id); err != nil {
		t.Fatal(err)
	}
	says(b, live, "#stale", "This peer refuses to update the page (401).")
	t.Run("events", func(t *testing.T) { endsWithCredential(b.In(t), c) })
	c.Restart(c.Peers[2])
	c.AwaitReady(c.Peers...)
	itest.Eventually(t, time.Minute, func() error {
		_, err := c.Peers[2].Do(http.MethodGet, "/id")
		return err
	})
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
