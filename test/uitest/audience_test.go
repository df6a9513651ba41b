package uitest

import (
	"archive/zip"
	"bytes"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// drops drops files on the page, and says who may see them.
func (o consoleUser) drops(who string, paths ...string) {
	o.T.Helper()
	o.Drop("main", paths...)
	if o.sees("dialog .chosen", "Selected"); who != "anybody" {
		o.Click("dialog .for-" + who)
	}
	o.Click("dialog .go button")
}

// answersPrompt waits for a prompt, and answers it.
func (o consoleUser) answersPrompt(prompt, answer string) {
	o.T.Helper()
	o.sees(".question", prompt)
	o.Click(".question button[value=" + answer + "]")
}

// doesNotSee fails if the page has a text.
func (o consoleUser) doesNotSee(text string) {
	o.T.Helper()
	page := browser.Evaluate[string](o.Tab, "document.body.innerText")
	if strings.Contains(page, text) {
		o.T.Errorf("the page has %q: %s", text, page)
	}
}

// addsAgain replaces a name, and an entry of a published folder, by adding them.
func (o consoleUser) addsAgain() {
	folder := func(text string) string {
		return filepath.Join(testkit.TempTree(o.T,
			map[string][]byte{"Menu/day.txt": []byte(text)}), "Menu")
	}
	o.Drop("main", folder("soup"))
	o.sees("dialog .chosen", "Menu/")
	shootAll(o.Tab, "dialog")
	checkAccessible(o.Tab)
	o.Click("dialog .go button")
	o.did("published Menu")
	o.begin()
	o.drops("anybody", folder("stew"))
	o.sees(".question", "“Menu” is already published")
	shootAll(o.Tab, "namesake")
	o.visitorsGet("/ipns/menu/day.txt", 200, "soup")
	o.Click(".question button[value=replace]")
	o.did("Anna replaced")
	o.visitorsGet("/ipns/menu/day.txt", 200, "stew")
	o.ChooseFiles("#upload-files", o.file("day.txt", "salad"))
	o.sees(".question", "“day.txt” already exists")
	shootAll(o.Tab, "existing")
	o.Click(".question button[value=replace]")
	o.sees("#versions:has(li:nth-child(3))", "current")
	o.visitorsGet("/ipns/menu/day.txt", 200, "salad")
}

// isWarned replaces a website by a folder without a home page. It goes live only after a prompt.
func (o consoleUser) isWarned() {
	const site = "/ipns/harbour-festival/"
	broken := filepath.Join(testkit.TempTree(o.T, map[string][]byte{"src/main.js": []byte("source"),
		"src/.env": []byte("secret")}), "src")
	pins := func() int {
		return browser.Evaluate[int](o.Tab, "document.querySelectorAll('#pins > li').length")
	}
	before := pins()
	o.open("harbour-festival")
	o.ChooseFiles("#replace-file", broken)
	o.sees(".question", "index.html")
	shootAll(o.Tab, "breaks")
	checkAccessible(o.Tab)
	if list := o.fetches(o.ui + "pins"); strings.Count(list, `<li id="pin-`) != before {
		o.T.Error("Content lists the upload that waits for an answer")
	}
	o.Click(".question button[value=cancel]")
	o.did("until the next garbage collection")
	if pins() != before {
		o.T.Error("the temporary pin is left")
	}
	o.visitorsGet(site, 200, "second edition")
	o.open("harbour-festival")
	o.ChooseFiles("#replace-file", broken)
	o.answersPrompt("may not work", "replace")
	o.sees("#left-out", ".env")
	o.visitorsGet(site+"main.js", 200, "source")
	o.AwaitLoad()
	o.Click("#done button")
	o.did("rolled back")
	o.visitorsGet(site, 200, "second edition")
}

// fetches returns the body of a URL, as the signed-in user.
func (o consoleUser) fetches(url string) string {
	return browser.Evaluate[string](o.Tab, "fetch('"+url+"').then(r => r.text())")
}

// keepsPrivate stores and replaces a private file. It has no public block, and is no listed pin.
func (o consoleUser) keepsPrivate() {
	o.drops("me", o.file("Salaries.txt", "first salaries"))
	o.did("encrypted")
	o.picture("private-files", "Salaries.txt")
	o.begin()
	o.drops("me", o.file("Salaries.txt", "second salaries"))
	o.answersPrompt("“Salaries.txt” already exists", "replace")
	o.did("encrypted")
	if got := o.fetches(attribute(o.Tab, "#objects a.pin", "href")); got != "second salaries" {
		o.T.Errorf("the private file has %q", got)
	}
	for _, content := range []string{"first salaries", "second salaries"} {
		cid, err := o.c.Peers[0].Add([]byte(content), "only-hash=true&pin=false&cid-version=1")
		if _, absent := o.c.Peers[0].RPC("block/stat", "arg="+cid, "offline=true"); err != nil ||
			absent == nil {
			o.T.Errorf("%q is a public block, %v", content, err)
		}
	}
	o.begin()
	o.sees("#private", "Private files")
	o.doesNotSee("s3://")
	o.picture("content-private", "Private files")
}

// sharesByLink sends a folder as one link.
func (o consoleUser) sharesByLink() {
	o.Click("#add")
	o.ChooseFiles("#upload-folder", filepath.Join(testkit.TempTree(o.T,
		map[string][]byte{"Offer/a.txt": []byte("a"), "Offer/b/ü.txt": []byte("b"),
			"Offer/.env": []byte("secret"), "Offer/b/.git/config": []byte("secret")}), "Offer"))
	o.Click(".for-link")
	shootAll(o.Tab, "add-link")
	o.Click(".go button")
	o.sees("#made", "Your link to Offer.zip")
	o.sees("#left-out", "left out: .env, .git.")
	shootAll(o.Tab, "link")
	checkAccessible(o.Tab)
	link := strings.TrimPrefix(attribute(o.Tab, "#made a.open", "href"), o.c.Peers[0].Gateway)
	body, err := o.c.Peers[1].Fetch(link)
	if err != nil {
		o.T.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil || len(archive.File) != 2 || archive.File[1].Name != "Offer/b/ü.txt" {
		o.T.Errorf("the link leads to %q, %v", body, err)
	}
	o.Click("#made small a")
	o.Click("[value=unshare]")
	o.did("revoked")
	o.visitorsGet(link, http.StatusNotFound, "")
}

// addsAsTenant checks that a tenant adds private files, and nothing else.
func (o consoleUser) addsAsTenant() {
	isolate := func(on string) {
		if status := browser.Evaluate[int](o.Tab, `fetch('/access/tenants', {method: 'PUT', headers:
			{'Content-Type': 'application/json', Authorization: 'Bearer `+o.token+`'},
			body: '{"on": `+on+`}'}).then(r => r.status)`); status != http.StatusOK {
			o.T.Fatalf("set tenants: status %d", status)
		}
	}
	_, token, err := o.c.Peers[0].MakeToken("tenant", `"add", "pin"`)
	if err != nil {
		o.T.Fatal(err)
	}
	isolate("true")
	defer isolate("false")
	o.SignIn("anybody", token)
	defer o.SignIn("Anna", password)
	o.Goto(o.ui+"add", wide, "light")
	o.sees(".who", "Only me")
	o.doesNotSee("Anybody")
	shootAll(o.Tab, "add-tenant")
	for _, who := range []string{"anybody", "cid"} {
		if status := browser.Evaluate[int](o.Tab, `(() => {
			const body = new FormData()
			body.set('who', '`+who+`')
			body.set('file', new Blob(['x']), 'x')
			return fetch('/ui/upload', {method: 'POST', body}).then(r => r.status)
		})()`); status != http.StatusForbidden {
			o.T.Errorf("a tenant's upload for %s: status %d", who, status)
		}
	}
	o.ChooseFiles("#upload-files", o.file("Salaries.txt", "of the tenant"))
	o.Click(".go button")
	o.sees("#made", "Your link to Salaries.txt") // Anna's file is no namesake
	o.visitorsGet(strings.TrimPrefix(attribute(o.Tab, "#made a.open", "href"), o.c.Peers[0].Gateway),
		200, "of the tenant")
}
