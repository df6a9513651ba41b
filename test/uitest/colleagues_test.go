package uitest

import (
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// sends uploads a file as a form without scripts does, and returns the status.
func (o consoleUser) sends(to, name, content string) int {
	return browser.Evaluate[int](o.Tab, `(() => {
		const body = new FormData()
		body.set('file', new Blob(['`+content+`']), '`+name+`')
		return fetch('`+to+`', {method: 'POST', body}).then(r => r.status)
	})()`)
}

// replacesOnlyWhatWasShown changes a file while the prompt about it is open.
func (o consoleUser) replacesOnlyWhatWasShown() {
	o.Goto(o.ui+"buckets", wide, "light")
	o.Type("#bucket", "notes")
	o.Click("#create")
	o.sees("h1", "notes")
	folder := func(text string) string {
		return filepath.Join(testkit.TempTree(o.T,
			map[string][]byte{"Plans/plan.txt": []byte(text)}), "Plans")
	}
	for page, into := range map[string][2]string{
		"files":         {"?path=/", "?path=/Plans"},
		"names/menu":    {"?path=/", "?path=/Plans"},
		"buckets/notes": {"?prefix=", "?prefix=Plans/"},
	} {
		colleagueAdds := func(query, name string) {
			if status := o.sends(o.ui+page+"/upload"+query, name, "other"); status != http.StatusOK {
				o.T.Fatalf("upload %s to %s: status %d", name, page, status)
			}
		}
		o.Goto(o.ui+page, wide, "light")
		colleagueAdds(into[0], "Plans/plan.txt")
		o.ChooseFiles("#upload-folder", folder("mine"))
		o.sees(".question", "“Plans” already exists")
		colleagueAdds(into[1], "late.txt")
		o.Click(".question button[value=replace]")
		o.sees("#outcome", "has changed since you were asked")
		o.ChooseFiles("#upload-folder", folder("mine"))
		browser.Evaluate[bool](o.Tab, "document.body.dataset.old = 'yes', true")
		o.answersPrompt("“Plans” already exists", "replace")
		o.sees("body:not([data-old])", "Plans")
	}
	o.visitorsGet("/ipns/menu/Plans/plan.txt", 200, "mine")
	if status := o.sends(o.ui+"names/menu/upload?path=/", ".env", "secret"); status != 400 {
		o.T.Errorf("upload a hidden file: status %d", status)
	}
	o.visitorsGet("/ipns/menu/.env", 404, "")
}

// seesOneSize compares the summary of a folder in the console and on its public page.
func (o consoleUser) seesOneSize() {
	o.open("menu")
	about := browser.Evaluate[string](o.Tab, "document.querySelector('#about').textContent")
	summary := regexp.MustCompile(`\d+ items, .*`).FindString(about)
	req, err := http.NewRequest(http.MethodGet, o.c.Peers[0].Gateway+"/ipns/menu/", nil)
	if err != nil {
		o.T.Fatal(err)
	}
	req.Header.Set("Accept", "text/html")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		o.T.Fatal(err)
	}
	defer resp.Body.Close()
	if page, err := io.ReadAll(resp.Body); summary == "" || !strings.Contains(string(page), summary) {
		o.T.Errorf("the console says %q, and the public page %s, %v", about, page, err)
	}
	o.Goto(o.ui+"pins", narrow, "light")
	shown := browser.Evaluate[string](o.Tab, "document.querySelector('#name-menu').innerText")
	if !strings.Contains(shown, "Anna") || !strings.Contains(shown, "online") {
		o.T.Errorf("a phone shows no owner or no state: %q", shown)
	}
}

// sharesWithAReader tells the owner and the reader that sharing has no effect.
func (o consoleUser) sharesWithAReader() {
	_, token, err := o.c.Peers[0].MakeToken("Vera", `"read"`)
	if err != nil {
		o.T.Fatal(err)
	}
	o.open("menu")
	o.Type("#colleague", "Vera")
	o.Click("#add-editor")
	o.did("added Vera as an editor")
	o.sees(".unable", "Vera is not allowed to make changes")
	shootAll(o.Tab, "reader")
	o.SignIn("anybody", token)
	defer o.SignIn("Anna", password)
	o.Goto(o.ui+"names/menu", wide, "light")
	o.sees("#limits", "shared with you, but your account is not allowed")
}

// findsPrivate finds the user's private files under Content. A colleague sees no trace of them.
func (o consoleUser) findsPrivate() {
	o.sees("#names > li:first-child", "Private files")
	o.Goto(o.ui+"pins?q=salaries", wide, "light")
	o.sees("#inside", "in Private files")
	shootAll(o.Tab, "search-private")
	o.Click("#inside a.pin")
	o.sees("#objects", "Salaries.txt")
	o.sees(".top [aria-current]", "Content")
	o.doesNotSee("private-files-")
	o.SignIn("Ben", password)
	defer o.SignIn("Anna", password)
	o.Goto(o.ui+"pins?q=salaries", wide, "light")
	o.doesNotSee("Salaries.txt")
	o.Goto(o.ui+"history", wide, "light")
	o.doesNotSee("private-files-")
}
