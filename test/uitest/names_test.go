package uitest

import (
	"encoding/json"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// previews uploads a version that visitors see only after it is published.
func (u consoleUser) previews() {
	u.open("harbour-festival")
	u.ChooseFiles("#preview-file", filepath.Join(testkit.TempTree(u.T, website(u.T, "second edition")),
		"harbour-festival"))
	u.did("Anna previewed")
	own := strings.TrimPrefix(attribute(u.Tab, "#versions a.open", "href"), u.c.Peers[0].Gateway)
	u.visitorsGet(own, 200, "second edition")
	u.visitorsGet("/ipns/harbour-festival/", 200, "first edition")
	u.Click("#versions button")
	u.did("Anna changed .well-known and 2 more in harbour-festival")
	u.visitorsGet("/ipns/harbour-festival/", 200, "second edition")
}

// changesFolder changes the files of a published folder. Each step is a version, and leaves no pin.
func (u consoleUser) changesFolder() {
	const moved = "/ipns/trade-fair/Plans/Hall.txt"
	u.open("trade-fair")
	u.Click("#folder summary")
	u.Type("#new-folder", "Plans\r")
	u.did("Anna added Plans to Trade fair")
	u.ChooseFiles("#upload-files", u.file("Hall.txt", "Hall 4"), u.file(odd, "odd"))
	u.sees("#entries", odd)
	u.Click(`#entries a.pin[href$="Hall.txt"]`)
	u.sees("h1", "Hall.txt")
	u.Click("#move summary")
	shoot(u.Tab, "console-move")
	u.Click(`#move button[value="/Plans/"]`)
	u.did("Anna moved Hall.txt to Plans/Hall.txt in Trade fair")
	u.visitorsGet(moved, 200, "Hall 4")
	u.visitorsGet("/ipns/trade-fair/Hall.txt", 404, "")
	u.ChooseFiles("#replace-file", u.file("other.txt", "Hall 7"))
	u.did("Anna replaced Plans/Hall.txt in Trade fair")
	u.sees("pre.preview", "Hall 7")
	u.Click("#remove summary")
	u.Click("#remove button")
	u.did("Anna removed Plans/Hall.txt from Trade fair")
	u.sees(".empty", "This folder is empty.")
	u.visitorsGet(moved, 404, "")
	u.Click("#done button")
	u.did("Anna rolled back")
	u.visitorsGet(moved, 200, "Hall 7")
	u.Click(`#entries a.pin[href$="2041.jpg"]`)
	u.sees("h1", "IMG_2041.jpg")
	u.picture("name-photo", "Move")
	for _, page := range []string{"pins", "history"} {
		u.Goto(u.ui+page, wide, "light")
		text := browser.Evaluate[string](u.Tab, "document.body.innerText")
		if strings.Contains(strings.ToLower(text), "pinned") {
			u.T.Errorf("the page %s shows the pins of versions or uploads: %s", page, text)
		}
	}
}

// keepsEarlierLinks replaces the content of an IPNS name, as earlier consoles made for permanent
// links. A page that is out of date replaces nothing.
func (u consoleUser) keepsEarlierLinks() {
	p := u.c.Peers[1]
	var key struct{ ID string }
	made, err := p.RPC("key/gen", "handbook")
	if err != nil || json.Unmarshal([]byte(made), &key) != nil {
		u.T.Fatalf("make a key: %s, %v", made, err)
	}
	publish := func(text string) string {
		cid, err := p.Add([]byte(text), "pin-name=Handbook.txt")
		if err == nil {
			_, err = p.RPC("name/publish", "/ipfs/"+cid, "key=handbook", "allow-offline=true")
		}
		if err != nil {
			u.T.Fatal(err)
		}
		return cid
	}
	u.Goto(u.ui+"pins/"+publish("first"), wide, "light")
	u.Click("#share a.name")
	u.sees("#open", key.ID)
	u.AwaitLoad()
	publish("second")
	u.ChooseFiles("#replace-file", u.file("Handbook.txt", "third"))
	u.sees("#outcome", "Error")
	u.visitorsGet("/ipns/"+key.ID, 200, "second")
	u.Goto(u.ui+"names/"+key.ID, wide, "light")
	u.sees("#versions", "Website build")
	u.ChooseFiles("#replace-file", u.file("Handbook.txt", "third"))
	u.did("Anna replaced")
	u.visitorsGet("/ipns/"+key.ID, 200, "third")
}

// shares lets Ben edit a single-page app for a while.
func (u consoleUser) shares() {
	p := u.c.Peers[0]
	app, err := p.AddTree(map[string][]byte{"app.js": []byte("0"), "prices.txt": []byte("3.00"),
		"index.html": []byte(`<title>Shop</title><script type="module" src="/app.js"></script>`)})
	if err != nil {
		u.T.Fatal(err)
	}
	rest, err := client.New(client.Options{URL: p.API, Token: u.token})
	if err == nil {
		_, err = rest.ChangeName(u.T.Context(), "shop", api.NameRequest{Cid: app})
	}
	if err != nil {
		u.T.Fatal(err)
	}
	asBen := func(do func()) {
		u.SignIn("Ben", password)
		defer u.SignIn("Anna", password)
		u.Goto(u.ui+"names/shop", wide, "light")
		do()
	}
	asBen(func() { u.picture("name-of-another", "Ask Website build or an administrator") })
	u.Goto(u.ui+"names/shop", wide, "light")
	u.Type("#colleague", "Ben")
	u.Click("#add-editor")
	u.did("Anna added Ben as an editor of shop")
	u.picture("name-shared", "Is this a single-page app?")
	asBen(func() {
		u.Click("#suggestion button")
		u.sees(`#spa[aria-checked="true"]`, "Single-page app")
		u.AwaitLoad()
		u.Click(`#entries a.pin[href$="prices.txt"]`)
		u.sees("h1", "prices.txt")
		u.AwaitLoad()
		link, err := url.Parse(attribute(u.Tab, "#open", "href"))
		if err != nil {
			u.T.Fatal(err)
		}
		u.ChooseFiles("#replace-file", u.file("new.txt", "3.50"))
		u.did("Ben replaced prices.txt in shop")
		u.visitorsGet(link.Host+link.Path, 200, "3.50")
		u.Click("#done button")
		u.did("Ben rolled back shop")
		u.Goto(u.ui+"names/shop", wide, "light")
		u.sees("#versions li:first-child", "Website build")
		u.picture("name-of-an-editor", "Put live by Ben")
	})
	u.Goto(u.ui+"names/shop", wide, "light")
	u.Click("#spa")
	u.sees(`#spa[aria-checked="false"]`, "Single-page app")
	u.AwaitLoad()
	if fill := browser.Evaluate[string](u.Tab, "getComputedStyle(document.querySelector('#spa'), "+
		"'::after').backgroundColor"); fill != "rgba(0, 0, 0, 0)" {
		u.T.Errorf("the switch is off, but filled with %s", fill)
	}
	u.Click(".editors button")
	u.did("Anna removed Ben as an editor of shop")
}

// deletes keeps fewer versions of one name, and deletes another.
func (u consoleUser) deletes() {
	u.picture("content-names", "Trade fair")
	u.open("price-list")
	u.Click("#keep summary")
	u.Type("#days", "30")
	u.Type("#kept", "1\r")
	u.sees("#versions li:only-child", "current")
	u.begin()
	u.open("price-list-2")
	u.Click("#delete summary")
	u.Click("#delete button")
	u.did("Deleted")
	u.visitorsGet("/ipns/price-list-2", 404, "")
	for page, want := range map[string]string{"account": "Anna", "admin/audit": "Anna",
		"admin/accounts": "Ben", "admin/usage": "Ben", "sign-in": "Password",
		"nothing": "Not found"} {
		u.Goto(u.ui+page, wide, "light")
		u.picture(filepath.Base(page), want)
	}
}
