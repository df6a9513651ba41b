package uitest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

// managesBucket creates, fills and publishes a bucket.
func managesBucket(b *browser.Tab, c *itest.Cluster) {
	t := b.T.(*testing.T)
	p := c.Peers[0]
	folder := filepath.Join(t.TempDir(), "day #1")
	if err := os.CopyFS(folder, fstest.MapFS{"notes & more.txt": {Data: []byte("notes")}}); err != nil {
		t.Fatal(err)
	}
	serves := func(url string) {
		t.Helper()
		if got, err := p.Do(http.MethodGet, url); string(got) != "notes" {
			t.Errorf("GET %s: got %q, %v, want the file", url, got, err)
		}
	}
	b.Goto(p.API+"/ui/buckets", 1280, "light")
	b.Type("#bucket", "trips")
	b.Click("#create")
	says(b, live, "h1", "trips")
	b.Choose("#upload-folder", folder)
	says(b, live, "#objects", "day #1/")
	b.Choose("#upload-folder", folder)
	says(b, live, "#outcome", "already exists")
	b.Click("#publish")
	says(b, live, "#website", "Published")
	site := browser.Evaluate[string](b, `document.querySelector("#website a").href`)
	serves(strings.TrimSuffix(site, "/") + "/day%20%231/notes%20&%20more.txt")
	b.Goto(p.API+"/ui/names/trips", 1280, "light")
	says(b, live, "#bucket", "shows the bucket trips")
	b.Click("#bucket a")
	b.Click("#objects a")
	says(b, live, "h1", "day #1")
	shot{"bucket", browser.Evaluate[string](b, "location.href"), "notes & more.txt"}.check(b)
	b.Click(".share summary")
	serves(browser.Evaluate[string](b, `document.querySelector(".share code").textContent`))
	b.Click(".share button.grave")
	says(b, live, "main", "There are no objects")
}
