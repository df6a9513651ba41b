package uitest

import (
	"bytes"
	"fmt"
	"io/fs"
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

// expectMaxClicks checks the number of clicks for a task.
func expectMaxClicks(b *browser.Tab, task string, most int) {
	b.T.Helper()
	n := b.Clicks()
	b.T.Logf("%s: %d clicks", task, n)
	if n > most {
		b.T.Errorf("%s takes %d clicks, want at most %d", task, n, most)
	}
}

// An operator checks the state of the cluster, watches new copies after a loss, reads the history,
// creates a token with a quota, and makes a backup.
func TestOperator(t *testing.T) {
	t.Parallel()
	b := browser.Open(t)
	settings := testkit.TempFile(t, "settings.yaml",
		"cluster: {replication_min: 2, replication_max: 2, repin_after: 5s}\n")
	to := t.TempDir() // for backups; it must outlive the peers
	c := itest.Start(t, "--config", settings)
	url := c.Peers[0].API + "/ui/"
	photos := make([][]byte, 12)
	for i := range photos {
		photos[i] = testkit.RandomBytes(64 << 10)
		if _, err := c.Peers[i%3].Add(photos[i], fmt.Sprintf("pin-name=photo-%02d.jpg", i)); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("is all well", func(t *testing.T) {
		b := b.In(t)
		b.Goto(url, wide, "light")
		says(b, live, "#verdict", "Everything is available.")
		says(b, live, "#next", "One peer can fail without an interruption.")
		expectMaxClicks(b, "find out whether all is well", 0)
	})
	t.Run("stuck", func(t *testing.T) { retriesStuck(b.In(t), c, url) })
	t.Run("heals", func(t *testing.T) { heals(b.In(t), c, url) })
	t.Run("token", func(t *testing.T) { makesToken(b.In(t), c, url) })
	t.Run("backup", func(t *testing.T) { backsUp(b.In(t), c, url, to, photos) })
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
	pageCheck{"fetching", url, "lost.mov"}.check(b)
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
	expectMaxClicks(b, "see what changed yesterday", 2)
	pageCheck{"history", url + "history", "was down for"}.check(b)
}

// makesToken creates the first user, which closes the cluster, then a token with a quota.
func makesToken(b *browser.Tab, c *itest.Cluster, url string) {
	t := b.T.(*testing.T)
	pageCheck{"admin-open", url + "admin", "Anyone who can open this page"}.check(b)
	b.Goto(url, wide, "light")
	b.Clicks()
	b.Click(`.top a[href="/ui/admin"]`)
	b.Type("#user-name", "ada")
	b.Type("#user-password", "a long password")
	b.Click("section[aria-labelledby=new-user] button")
	says(b, live, ".notice.fine", "ada can sign in now.")
	expectMaxClicks(b, "close the cluster", 2)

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
	expectMaxClicks(b, "make a token with a quota", 2)
	says(b, live, "main", "0 B of 47.7 MiB")
	secret := browser.Evaluate[string](b, "document.querySelector('#secret').textContent")
	if status, err := c.Peers[1].Try(http.MethodGet, "/id", secret); err != nil ||
		status != http.StatusOK {
		t.Errorf("a request with the token: status %d, %v", status, err)
	}
	pageCheck{"settings", url + "admin/settings", "cluster.repin_after"}.check(b)
}

// backsUp presses the button of the backups, and finds the content in the destination.
func backsUp(b *browser.Tab, c *itest.Cluster, url, to string, photos [][]byte) {
	b.Goto(url+"admin", wide, "light")
	says(b, live, "#backup-how", "A backup needs a destination")
	backupIsRefused(b, "set backup.to")
	saved := browser.Evaluate[string](b,
		`fetch(document.querySelector('#save-state').href).then(r => r.text())`)
	if found, err := backup.Read(strings.NewReader(saved), backup.Visitor{}); err != nil ||
		found.Pins != len(photos) {
		b.T.Errorf("the state has %d pins, %v", found.Pins, err)
	}

	// Another peer makes a backup that is too slow to end.
	c.Reconfigure(c.Peers[1], "backup", "every", "0s")
	c.Reconfigure(c.Peers[1], "backup", "rate", "1kB")
	c.Reconfigure(c.Peers[1], "backup", "to", to)
	says(b, live, "#backup-to", "another peer")
	b.Click("#back-up")
	says(b, live, "#backup-job", "running")
	backupIsRefused(b, "another job is running; wait until it ends")
	shootAll(b, "backup-running")
	if _, err := c.Peers[0].Do(http.MethodDelete, "/backups/jobs"); err != nil {
		b.T.Fatal(err)
	}
	c.Reconfigure(c.Peers[0], "backup", "every", "0s")
	c.Reconfigure(c.Peers[0], "backup", "to", to)
	says(b, live, "#backup-to", to)

	b.Goto(url, wide, "light")
	b.Clicks()
	b.Click(`.top a[href="/ui/admin"]`)
	b.Click("#back-up")
	expectMaxClicks(b, "back up", 2)
	says(b, time.Minute, "#backup-latest", ": complete")
	says(b, time.Minute, "#backup-job", "done")
	stored := readAll(b.T, to)
	for i, photo := range photos {
		if !bytes.Contains(stored, photo) {
			b.T.Errorf("the destination lacks photo %d", i)
		}
	}
	b.Goto(url+"admin/audit", wide, "light")
	says(b, live, "main", "start a backup at "+to)
	pageCheck{"admin", url + "admin", "Latest snapshot"}.check(b)
}

// backupIsRefused sends the button's request, as an outdated page would.
func backupIsRefused(b *browser.Tab, remedy string) {
	b.T.Helper()
	page := browser.Evaluate[string](b,
		`fetch('/ui/admin/backup', {method: 'POST'}).then(async r => r.status + await r.text())`)
	_, refusal, _ := strings.Cut(page, `id="backup-refused"`)
	refusal, _, _ = strings.Cut(refusal, "</p>")
	if !strings.HasPrefix(page, "409") || !strings.Contains(refusal, remedy) {
		b.T.Errorf("status %.3s and the refusal %q, want 409 and %q", page, refusal, remedy)
	}
}

// readAll returns the concatenated files below a directory.
func readAll(t testing.TB, dir string) (all []byte) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		all = append(all, content...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
