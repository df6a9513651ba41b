package uitest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// within checks the number of clicks for a task.
func within(b *browser.Tab, task string, most int) {
	b.T.Helper()
	n := b.Clicks()
	b.T.Logf("%s: %d clicks", task, n)
	if n > most {
		b.T.Errorf("%s takes %d clicks, want at most %d", task, n, most)
	}
}

// An operator checks the state of the cluster, watches new copies after a loss, reads the history,
// creates a token with a quota, and downloads a backup.
func TestOperator(t *testing.T) {
	t.Parallel()
	b := browser.Open(t)
	settings := filepath.Join(t.TempDir(), "settings.yaml")
	if err := os.WriteFile(settings, []byte(
		"cluster: {replication_min: 2, replication_max: 2, repin_after: 5s}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := itest.Start(t, "--config", settings)
	url := c.Peers[0].API + "/ui/"
	for i := range 12 {
		if _, err := c.Peers[i%3].Add(testkit.RandomBytes(64<<10), fmt.Sprintf("pin-name=photo-%02d.jpg",
			i)); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("is all well", func(t *testing.T) {
		b := b.In(t)
		b.Goto(url, wide, "light")
		says(b, live, "#verdict", "Everything is available.")
		says(b, live, "#next", "One peer can fail without an interruption.")
		within(b, "find out whether all is well", 0)
	})
	t.Run("stuck", func(t *testing.T) { retriesStuck(b.In(t), c, url) })
	t.Run("heals", func(t *testing.T) { heals(b.In(t), c, url) })
	t.Run("token", func(t *testing.T) { makesToken(b.In(t), c, url) })
}

// retriesStuck pins missing content. The overview shows it until it is unpinned.
func retriesStuck(b *browser.Tab, c *itest.Cluster, url string) {
	const nowhere = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
	if _, err := c.Peers[0].Do(http.MethodPost, "/pins/"+nowhere+"?name=lost.mov"); err != nil {
		b.T.Fatal(err)
	}
	b.Goto(url, wide, "light")
	says(b, live, "[aria-labelledby=fetching]", "lost.mov")
	says(b, live, "#verdict", "except 1 pin without a complete copy yet.")
	shot{"fetching", url, "lost.mov"}.check(b)
	if _, err := c.Peers[0].Do(http.MethodDelete, "/pins/"+nowhere); err != nil {
		b.T.Fatal(err)
	}
	says(b, live, "#verdict", "Everything is available.")
}

// heals kills a peer, and waits until the others have made new copies of its content.
func heals(b *browser.Tab, c *itest.Cluster, url string) {
	b.Goto(url, wide, "light")
	lost := c.Peers[2]
	c.Kill(lost)
	says(b, live, "#verdict", lost.Name+" is down. All content is still available.")
	says(b, live, "#next", "only one reachable copy")
	itest.Eventually(b.T, time.Minute, func() error {
		if next := browser.Evaluate[string](b, "document.querySelector('#next').innerText"); next !=
			"If one more peer fails, nothing can be changed." {
			return fmt.Errorf("the page says %q", next)
		}
		return nil
	})
	c.Restart(lost)
	c.AwaitReady(c.Peers...)
	says(b, time.Minute, "#verdict", "Everything is available.")
	b.Goto(url+"history", wide, "light")
	says(b, live, "#live", lost.Name+" was down for ")
	says(b, live, "#live", "moved to other peers")
	if cookies := browser.Evaluate[string](b, "document.cookie"); !strings.Contains(cookies, "zone=") {
		b.T.Errorf("the browser does not send its time zone: %q", cookies)
	}
	says(b, live, "#live", "more pinned")
	b.Goto(url, wide, "light")
	b.Clicks()
	b.Click(`.top a[href="/ui/history"]`)
	b.Click(`.tabs a[href$="yesterday"]`)
	says(b, live, "#live", "No changes in this period.")
	within(b, "see what changed yesterday", 2)
	shot{"history", url + "history", "was down for"}.check(b)
}

// makesToken creates the first user, which closes the cluster, then a token with a quota. At last
// it downloads a backup.
func makesToken(b *browser.Tab, c *itest.Cluster, url string) {
	t := b.T.(*testing.T)
	shot{"admin-open", url + "admin", "Anyone who can open this page"}.check(b)
	b.Goto(url, wide, "light")
	b.Clicks()
	b.Click(`.top a[href="/ui/admin"]`)
	b.Type("#user-name", "ada")
	b.Type("#user-password", "a long password")
	b.Click("section[aria-labelledby=new-user] button")
	says(b, live, ".notice.fine", "ada can sign in now.")
	within(b, "close the cluster", 2)

	b.Type("#token-name", "tests")
	b.Type("#token-may", "do everything")
	b.Click("section[aria-labelledby=new-token] button")
	says(b, live, "#made", "export UNDERLAY_TOKEN=ul_")
	c.As(browser.Evaluate[string](b, "document.querySelector('#secret').textContent"))

	b.Goto(url, wide, "light")
	b.Clicks()
	b.Click(`.top a[href="/ui/admin"]`)
	b.Type("#token-name", "ci")
	b.Type("#token-bytes", "50 MB")
	b.Click("section[aria-labelledby=new-token] button")
	says(b, live, "#made", "underlay add")
	within(b, "make a token with a quota", 2)
	says(b, live, "main", "0 B of 47.7 MiB")
	secret := browser.Evaluate[string](b, "document.querySelector('#secret').textContent")
	if status, err := c.Peers[1].Try(http.MethodGet, "/id", secret); err != nil ||
		status != http.StatusOK {
		t.Errorf("a request with the token: status %d, %v", status, err)
	}

	b.Goto(url, wide, "light")
	b.Click(`.top a[href="/ui/admin"]`)
	says(b, live, "#back-up", "Back up")
	saved := browser.Evaluate[string](b,
		`fetch(document.querySelector('#back-up').href).then(r => r.text())`)
	if name := browser.Evaluate[string](b,
		"document.querySelector('#back-up').download"); !strings.HasSuffix(name, ".backup") {
		t.Errorf("the file is called %q", name)
	}
	if found, err := backup.Read(strings.NewReader(saved), backup.Visitor{}); err != nil ||
		found.Pins != 12 {
		t.Errorf("the backup has %d pins, %v", found.Pins, err)
	}
	b.Click("#back-up")
	within(b, "back up", 2)
	shot{"admin", url + "admin", "can do everything"}.check(b)
	shot{"settings", url + "admin/settings", "cluster.repin_after"}.check(b)
}
