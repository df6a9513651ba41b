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
func (u consoleUser) drops(who string, paths ...string) {
	u.T.Helper()
	u.Drop("main", paths...)
	if u.sees("dialog .chosen", "Selected"); who != "anybody" {
		u.Click("dialog .for-" + who)
	}
	u.Click("dialog .go button")
}

// answersPrompt waits for a prompt, and answers it.
func (u consoleUser) answersPrompt(prompt, answer string) {
	u.T.Helper()
	u.sees(".question", prompt)
	u.Click(".question button[value=" + answer + "]")
}

// doesNotSee fails if the page has a text.
func (u consoleUser) doesNotSee(text string) {
	u.T.Helper()
	page := browser.Evaluate[string](u.Tab, "document.body.innerText")
	if strings.Contains(page, text) {
		u.T.Errorf("the page has %q: %s", text, page)
	}
}

// addsAgain replaces a name, and an entry of a published folder, by adding them.
func (u consoleUser) addsAgain() {
	folder := func(text string) string {
		return filepath.Join(testkit.TempTree(u.T,
			map[string][]byte{"Menu/day.txt": []byte(text)}), "Menu")
	}
	u.Drop("main", folder("soup"))
	u.sees("dialog .chosen", "Menu/")
	shootAll(u.Tab, "dialog")
	checkAccessible(u.Tab)
	u.Click("dialog .go button")
	u.did("published Menu")
	u.begin()
	u.drops("anybody", folder("stew"))
	u.sees(".question", "“Menu” is already published")
	shootAll(u.Tab, "namesake")
	u.visitorsGet("/ipns/menu/day.txt", 200, "soup")
	u.Click(".question button[value=replace]")
	u.did("Anna replaced")
	u.visitorsGet("/ipns/menu/day.txt", 200, "stew")
	u.ChooseFiles("#upload-files", u.file("day.txt", "salad"))
	u.sees(".question", "“day.txt” already exists")
	shootAll(u.Tab, "existing")
	u.Click(".question button[value=replace]")
	u.sees("#versions:has(li:nth-child(3))", "current")
	u.visitorsGet("/ipns/menu/day.txt", 200, "salad")
}

// isWarned replaces a website by a folder without a home page. It goes live only after a prompt.
func (u consoleUser) isWarned() {
	const site = "/ipns/harbour-festival/"
	broken := filepath.Join(testkit.TempTree(u.T, map[string][]byte{"src/main.js": []byte("source"),
		"src/.env": []byte("secret")}), "src")
	pins := func() int {
		return browser.Evaluate[int](u.Tab, "document.querySelectorAll('#pins > li').length")
	}
	before := pins()
	u.open("harbour-festival")
	u.ChooseFiles("#replace-file", broken)
	u.sees(".question", "index.html")
	shootAll(u.Tab, "breaks")
	checkAccessible(u.Tab)
	if list := u.fetches(u.ui + "pins"); strings.Count(list, `<li id="pin-`) != before {
		u.T.Error("Content lists the upload that waits for an answer")
	}
	u.Click(".question button[value=cancel]")
	u.did("until the next garbage collection")
	if pins() != before {
		u.T.Error("the temporary pin is left")
	}
	u.visitorsGet(site, 200, "second edition")
	u.open("harbour-festival")
	u.ChooseFiles("#replace-file", broken)
	u.answersPrompt("may not work", "replace")
	u.sees("#left-out", ".env")
	u.visitorsGet(site+"main.js", 200, "source")
	u.AwaitLoad()
	u.Click("#done button")
	u.did("rolled back")
	u.visitorsGet(site, 200, "second edition")
}

// fetches returns the body of a URL, as the signed-in user.
func (u consoleUser) fetches(url string) string {
	return browser.Evaluate[string](u.Tab, "fetch('"+url+"').then(r => r.text())")
}

// keepsPrivate stores and replaces a private file. It has no public block, and is no listed pin.
func (u consoleUser) keepsPrivate() {
	u.drops("me", u.file("Salaries.txt", "first salaries"))
	u.did("encrypted")
	u.picture("private-files", "Salaries.txt")
	u.begin()
	u.drops("me", u.file("Salaries.txt", "second salaries"))
	u.answersPrompt("“Salaries.txt” already exists", "replace")
	u.did("encrypted")
	if got := u.fetches(attribute(u.Tab, "#objects a.pin", "href")); got != "second salaries" {
		u.T.Errorf("the private file has %q", got)
	}
	for _, content := range []string{"first salaries", "second salaries"} {
		cid, err := u.c.Peers[0].Add([]byte(content), "only-hash=true&pin=false&cid-version=1")
		if _, absent := u.c.Peers[0].RPC("block/stat", "arg="+cid, "offline=true"); err != nil ||
			absent == nil {
			u.T.Errorf("%q is a public block, %v", content, err)
		}
	}
	u.begin()
	u.sees("#private", "Private files")
	u.doesNotSee("s3://")
	u.picture("content-private", "Private files")
}

// sharesByLink sends a folder as one link.
func (u consoleUser) sharesByLink() {
	u.Click("#add")
	u.ChooseFiles("#upload-folder", filepath.Join(testkit.TempTree(u.T,
		map[string][]byte{"Offer/a.txt": []byte("a"), "Offer/b/ü.txt": []byte("b"),
			"Offer/.env": []byte("secret"), "Offer/b/.git/config": []byte("secret")}), "Offer"))
	u.Click(".for-link")
	shootAll(u.Tab, "add-link")
	u.Click(".go button")
	u.sees("#made", "Your link to Offer.zip")
	u.sees("#left-out", "left out: .env, .git.")
	shootAll(u.Tab, "link")
	checkAccessible(u.Tab)
	link := strings.TrimPrefix(attribute(u.Tab, "#made a.open", "href"), u.c.Peers[0].Gateway)
	body, err := u.c.Peers[1].Fetch(link)
	if err != nil {
		u.T.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil || len(archive.File) != 2 || archive.File[1].Name != "Offer/b/ü.txt" {
		u.T.Errorf("the link leads to %q, %v", body, err)
	}
	u.Click("#made small a")
	u.Click("[value=unshare]")
	u.did("revoked")
	u.visitorsGet(link, http.StatusNotFound, "")
}

// addsAsTenant checks that a tenant adds private files, and nothing else.
func (u consoleUser) addsAsTenant() {
	isolate := func(on string) {
		if status := browser.Evaluate[int](u.Tab, `fetch('/access/tenants', {method: 'PUT', headers:
			{'Content-Type': 'application/json', Authorization: 'Bearer `+u.token+`'},
			body: '{"on": `+on+`}'}).then(r => r.status)`); status != http.StatusOK {
			u.T.Fatalf("set tenants: status %d", status)
		}
	}
	_, token, err := u.c.Peers[0].MakeToken("tenant", `"add", "pin"`)
	if err != nil {
		u.T.Fatal(err)
	}
	isolate("true")
	defer isolate("false")
	u.SignIn("anybody", token)
	defer u.SignIn("Anna", password)
	u.Goto(u.ui+"add", wide, "light")
	u.sees(".who", "Only me")
	u.doesNotSee("Anybody")
	shootAll(u.Tab, "add-tenant")
	for _, who := range []string{"anybody", "cid"} {
		if status := browser.Evaluate[int](u.Tab, `(() => {
			const body = new FormData()
			body.set('who', '`+who+`')
			body.set('file', new Blob(['x']), 'x')
			return fetch('/ui/upload', {method: 'POST', body}).then(r => r.status)
		})()`); status != http.StatusForbidden {
			u.T.Errorf("a tenant's upload for %s: status %d", who, status)
		}
	}
	u.ChooseFiles("#upload-files", u.file("Salaries.txt", "of the tenant"))
	u.Click(".go button")
	u.sees("#made", "Your link to Salaries.txt") // Anna's file is no namesake
	u.visitorsGet(strings.TrimPrefix(attribute(u.Tab, "#made a.open", "href"), u.c.Peers[0].Gateway),
		200, "of the tenant")
}
