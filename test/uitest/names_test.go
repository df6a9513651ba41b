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
func (o consoleUser) previews() {
	o.open("harbour-festival")
	o.ChooseFiles("#preview-file", filepath.Join(testkit.TempTree(o.T, website(o.T, "second edition")),
		"harbour-festival"))
	o.did("Anna previewed")
	own := strings.TrimPrefix(attribute(o.Tab, "#versions a.open", "href"), o.c.Peers[0].Gateway)
	o.visitorsGet(own, 200, "second edition")
	o.visitorsGet("/ipns/harbour-festival/", 200, "first edition")
	o.Click("#versions button")
	o.did("Anna changed .well-known and 2 more in harbour-festival")
	o.visitorsGet("/ipns/harbour-festival/", 200, "second edition")
}

// changesFolder changes the files of a published folder. Each step is a version, and leaves no pin.
func (o consoleUser) changesFolder() {
	const moved = "/ipns/trade-fair/Plans/Hall.txt"
	o.open("trade-fair")
	o.Click("#folder summary")
	o.Type("#new-folder", "Plans\r")
	o.did("Anna added Plans to Trade fair")
	o.ChooseFiles("#upload-files", o.file("Hall.txt", "Hall 4"), o.file(odd, "odd"))
	o.sees("#entries", odd)
	o.Click(`#entries a.pin[href$="Hall.txt"]`)
	o.sees("h1", "Hall.txt")
	o.Click("#move summary")
	shoot(o.Tab, "console-move")
	o.Click(`#move button[value="/Plans/"]`)
	o.did("Anna moved Hall.txt to Plans/Hall.txt in Trade fair")
	o.visitorsGet(moved, 200, "Hall 4")
	o.visitorsGet("/ipns/trade-fair/Hall.txt", 404, "")
	o.ChooseFiles("#replace-file", o.file("other.txt", "Hall 7"))
	o.did("Anna replaced Plans/Hall.txt in Trade fair")
	o.sees("pre.preview", "Hall 7")
	o.Click("#remove summary")
	o.Click("#remove button")
	o.did("Anna removed Plans/Hall.txt from Trade fair")
	o.sees(".empty", "This folder is empty.")
	o.visitorsGet(moved, 404, "")
	o.Click("#done button")
	o.did("Anna rolled back")
	o.visitorsGet(moved, 200, "Hall 7")
	o.Click(`#entries a.pin[href$="2041.jpg"]`)
	o.sees("h1", "IMG_2041.jpg")
	o.picture("name-photo", "Move")
	for _, page := range []string{"pins", "history"} {
		o.Goto(o.ui+page, wide, "light")
		text := browser.Evaluate[string](o.Tab, "document.body.innerText")
		if strings.Contains(strings.ToLower(text), "pinned") {
			o.T.Errorf("the page %s shows the pins of versions or uploads: %s", page, text)
		}
	}
}

// keepsEarlierLinks replaces the content of an IPNS name, as earlier consoles made for permanent
// links. A page that is out of date replaces nothing.
func (o consoleUser) keepsEarlierLinks() {
	p := o.c.Peers[1]
	var key struct{ ID string }
	made, err := p.RPC("key/gen", "handbook")
	if err != nil || json.Unmarshal([]byte(made), &key) != nil {
		o.T.Fatalf("make a key: %s, %v", made, err)
	}
	publish := func(text string) string {
		cid, err := p.Add([]byte(text), "pin-name=Handbook.txt")
		if err == nil {
			_, err = p.RPC("name/publish", "/ipfs/"+cid, "key=handbook", "allow-offline=true")
		}
		if err != nil {
			o.T.Fatal(err)
		}
		return cid
	}
	o.Goto(o.ui+"pins/"+publish("first"), wide, "light")
	o.Click("#share a.name")
	o.sees("#open", key.ID)
	o.AwaitLoad()
	publish("second")
	o.ChooseFiles("#replace-file", o.file("Handbook.txt", "third"))
	o.sees("#outcome", "Error")
	o.visitorsGet("/ipns/"+key.ID, 200, "second")
	o.Goto(o.ui+"names/"+key.ID, wide, "light")
	o.sees("#versions", "Website build")
	o.ChooseFiles("#replace-file", o.file("Handbook.txt", "third"))
	o.did("Anna replaced")
	o.visitorsGet("/ipns/"+key.ID, 200, "third")
}

// shares lets Ben edit a single-page app for a while.
func (o consoleUser) shares() {
	p := o.c.Peers[0]
	app, err := p.AddTree(map[string][]byte{"app.js": []byte("0"), "prices.txt": []byte("3.00"),
		"index.html": []byte(`<title>Shop</title><script type="module" src="/app.js"></script>`)})
	if err != nil {
		o.T.Fatal(err)
	}
	rest, err := client.New(client.Options{URL: p.API, Token: o.token})
	if err == nil {
		_, err = rest.ChangeName(o.T.Context(), "shop", api.NameRequest{Cid: app})
	}
	if err != nil {
		o.T.Fatal(err)
	}
	asBen := func(do func()) {
		o.SignIn("Ben", password)
		defer o.SignIn("Anna", password)
		o.Goto(o.ui+"names/shop", wide, "light")
		do()
	}
	asBen(func() { o.picture("name-of-another", "Ask Website build or an administrator") })
	o.Goto(o.ui+"names/shop", wide, "light")
	o.Type("#colleague", "Ben")
	o.Click("#add-editor")
	o.did("Anna added Ben as an editor of shop")
	o.picture("name-shared", "Is this a single-page app?")
	asBen(func() {
		o.Click("#suggestion button")
		o.sees(`#spa[aria-checked="true"]`, "Single-page app")
		o.AwaitLoad()
		o.Click(`#entries a.pin[href$="prices.txt"]`)
		o.sees("h1", "prices.txt")
		o.AwaitLoad()
		link, err := url.Parse(attribute(o.Tab, "#open", "href"))
		if err != nil {
			o.T.Fatal(err)
		}
		o.ChooseFiles("#replace-file", o.file("new.txt", "3.50"))
		o.did("Ben replaced prices.txt in shop")
		o.visitorsGet(link.Host+link.Path, 200, "3.50")
		o.Click("#done button")
		o.did("Ben rolled back shop")
		o.Goto(o.ui+"names/shop", wide, "light")
		o.sees("#versions li:first-child", "Website build")
		o.picture("name-of-an-editor", "Put live by Ben")
	})
	o.Goto(o.ui+"names/shop", wide, "light")
	o.Click("#spa")
	o.sees(`#spa[aria-checked="false"]`, "Single-page app")
	o.AwaitLoad()
	if fill := browser.Evaluate[string](o.Tab, "getComputedStyle(document.querySelector('#spa'), "+
		"'::after').backgroundColor"); fill != "rgba(0, 0, 0, 0)" {
		o.T.Errorf("the switch is off, but filled with %s", fill)
	}
	o.Click(".editors button")
	o.did("Anna removed Ben as an editor of shop")
}

// deletes keeps fewer versions of one name, and deletes another.
func (o consoleUser) deletes() {
	o.picture("content-names", "Trade fair")
	o.open("price-list")
	o.Click("#keep summary")
	o.Type("#days", "30")
	o.Type("#kept", "1\r")
	o.sees("#versions li:only-child", "current")
	o.begin()
	o.open("price-list-2")
	o.Click("#delete summary")
	o.Click("#delete button")
	o.did("Deleted")
	o.visitorsGet("/ipns/price-list-2", 404, "")
	for page, want := range map[string]string{"account": "Anna", "admin/audit": "Anna",
		"admin/accounts": "Ben", "sign-in": "Password", "nothing": "Not found"} {
		o.Goto(o.ui+page, wide, "light")
		o.picture(filepath.Base(page), want)
	}
}
