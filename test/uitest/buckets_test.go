package uitest

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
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
	b.Click("#on-ipfs")
	b.Click("#create")
	says(b, live, "h1", "trips")
	b.ChooseFiles("#upload-folder", folder)
	says(b, live, "#objects", "day #1/")
	b.ChooseFiles("#upload-folder", folder)
	says(b, live, "#outcome", "already exists")
	b.Click(".question button[value=cancel]")
	b.Click("#publish")
	says(b, live, "#website", "Published")
	says(b, live, "#website a", "http://trips.ipns.localhost:")
	serves(p.Gateway + "/ipns/trips/day%20%231/notes%20&%20more.txt")
	b.Goto(p.API+"/ui/names/trips", 1280, "light")
	says(b, live, "#bucket", "shows the bucket trips")
	b.Click("#bucket a")
	b.Click("#objects a")
	says(b, live, "h1", "day #1")
	b.Type("#search", "notes &")
	b.Click(".search button")
	says(b, live, "main:has(#search[value^=notes])", "notes & more.txt")
	pageCheck{"bucket", browser.Evaluate[string](b, "location.href"), "notes & more.txt"}.check(b)
	b.Click(".share summary")
	serves(browser.Evaluate[string](b, `document.querySelector(".share code").textContent`))
	b.Click(".share button.grave")
	says(b, live, "main", "No name here begins")
	b.Click(".crumbs li:last-child a")
	says(b, live, "main", "There are no objects")
}

// sharesPrivateObject creates a key, makes a bucket private, and shares one of its objects.
func sharesPrivateObject(b *browser.Tab, c *itest.Cluster) {
	t := b.T.(*testing.T)
	p := c.Peers[0]
	file := testkit.TempFile(t, "plan #1.txt", "the plan")
	if _, err := p.Do(http.MethodPost, p.API+"/ui/buckets?name=earlier&kind=on-ipfs"); err != nil {
		t.Fatal(err)
	}
	pageCheck{"buckets", p.API + "/ui/buckets", "on IPFS"}.check(b)
	b.Click("#to-keys")
	b.Type("#key-name", "backups")
	b.Click("#create-key")
	says(b, live, "#snippet", "AWS_SECRET_ACCESS_KEY")
	b.Screenshot("new-key")
	pageCheck{"keys", p.API + "/ui/admin/keys", "new buckets are private"}.check(b)
	b.Goto(p.API+"/ui/buckets/earlier", 1280, "light")
	b.Click("#kind summary")
	says(b, live, "#kind", "cannot recall")
	b.Click("#go-private")
	says(b, live, "#no-website", "A website needs a bucket on IPFS")

	b.Goto(p.API+"/ui/buckets", 1280, "light")
	b.Type("#bucket", "plans")
	b.Click("#create")
	says(b, live, "#kind-title", "private")
	b.ChooseFiles("#upload-files", file)
	says(b, live, "#objects", "plan #1.txt")
	preview := browser.Evaluate[string](b, `document.querySelector("#objects a").href`)
	b.Click(".share summary")
	b.Click(".share button[value=share]")
	says(b, live, "#made", "shown only once")
	b.Screenshot("new-share-link")
	link := browser.Evaluate[string](b, `document.querySelector("#made code").textContent`)
	for _, url := range []string{preview, link} {
		if got, err := p.Do(http.MethodGet, url); string(got) != "the plan" {
			t.Errorf("GET %s: got %q, %v, want the file", url, got, err)
		}
	}
	pageCheck{"private-bucket", p.API + "/ui/buckets/plans", "Share links"}.check(b)
	if browser.Evaluate[bool](b, `/\/ipfs\/|baf[ky]/.test(document.querySelector("main").innerHTML)`) {
		t.Error("the page of a private bucket has a CID")
	}
	b.Click("button[value=unshare]")
	says(b, live, "main", "The link is revoked")
	if _, err := p.Do(http.MethodGet, link); err == nil {
		t.Error("the revoked link still works")
	}
}
