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
func (u consoleUser) sends(to, name, content string) int {
	return browser.Evaluate[int](u.Tab, `(() => {
		const body = new FormData()
		body.set('file', new Blob(['`+content+`']), '`+name+`')
		return fetch('`+to+`', {method: 'POST', body}).then(r => r.status)
	})()`)
}

// replacesOnlyWhatWasShown changes a file while the prompt about it is open.
func (u consoleUser) replacesOnlyWhatWasShown() {
	u.Goto(u.ui+"buckets", wide, "light")
	u.Type("#bucket", "notes")
	u.Click("#create")
	u.sees("h1", "notes")
	folder := func(text string) string {
		return filepath.Join(testkit.TempTree(u.T,
			map[string][]byte{"Plans/plan.txt": []byte(text)}), "Plans")
	}
	for page, into := range map[string][2]string{
		"files":         {"?path=/", "?path=/Plans"},
		"names/menu":    {"?path=/", "?path=/Plans"},
		"buckets/notes": {"?prefix=", "?prefix=Plans/"},
	} {
		colleagueAdds := func(query, name string) {
			if status := u.sends(u.ui+page+"/upload"+query, name, "other"); status != http.StatusOK {
				u.T.Fatalf("upload %s to %s: status %d", name, page, status)
			}
		}
		u.Goto(u.ui+page, wide, "light")
		colleagueAdds(into[0], "Plans/plan.txt")
		u.ChooseFiles("#upload-folder", folder("mine"))
		u.sees(".question", "“Plans” already exists")
		colleagueAdds(into[1], "late.txt")
		u.Click(".question button[value=replace]")
		u.sees("#outcome", "has changed since you were asked")
		u.ChooseFiles("#upload-folder", folder("mine"))
		browser.Evaluate[bool](u.Tab, "document.body.dataset.old = 'yes', true")
		u.answersPrompt("“Plans” already exists", "replace")
		u.sees("body:not([data-old])", "Plans")
	}
	u.visitorsGet("/ipns/menu/Plans/plan.txt", 200, "mine")
	if status := u.sends(u.ui+"names/menu/upload?path=/", ".env", "secret"); status != 400 {
		u.T.Errorf("upload a hidden file: status %d", status)
	}
	u.visitorsGet("/ipns/menu/.env", 404, "")
}

// seesOneSize compares the summary of a folder in the console and on its public page.
func (u consoleUser) seesOneSize() {
	u.open("menu")
	about := browser.Evaluate[string](u.Tab, "document.querySelector('#about').textContent")
	summary := regexp.MustCompile(`\d+ items, .*`).FindString(about)
	req, err := http.NewRequest(http.MethodGet, u.c.Peers[0].Gateway+"/ipns/menu/", nil)
	if err != nil {
		u.T.Fatal(err)
	}
	req.Header.Set("Accept", "text/html")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		u.T.Fatal(err)
	}
	defer resp.Body.Close()
	if page, err := io.ReadAll(resp.Body); summary == "" || !strings.Contains(string(page), summary) {
		u.T.Errorf("the console says %q, and the public page %s, %v", about, page, err)
	}
	u.Goto(u.ui+"pins", narrow, "light")
	shown := browser.Evaluate[string](u.Tab, "document.querySelector('#name-menu').innerText")
	if !strings.Contains(shown, "Anna") || !strings.Contains(shown, "online") {
		u.T.Errorf("a phone shows no owner or no state: %q", shown)
	}
}

// sharesWithAReader tells the owner and the reader that sharing has no effect.
func (u consoleUser) sharesWithAReader() {
	_, token, err := u.c.Peers[0].MakeToken("Vera", `"read"`)
	if err != nil {
		u.T.Fatal(err)
	}
	u.open("menu")
	u.Type("#colleague", "Vera")
	u.Click("#add-editor")
	u.did("added Vera as an editor")
	u.sees(".unable", "Vera is not allowed to make changes")
	shootAll(u.Tab, "reader")
	u.SignIn("anybody", token)
	defer u.SignIn("Anna", password)
	u.Goto(u.ui+"names/menu", wide, "light")
	u.sees("#limits", "shared with you, but your account is not allowed")
}

// findsPrivate finds the user's private files under Content. A colleague sees no trace of them.
func (u consoleUser) findsPrivate() {
	u.sees("#names > li:first-child", "Private files")
	u.Goto(u.ui+"pins?q=salaries", wide, "light")
	u.sees("#inside", "in Private files")
	shootAll(u.Tab, "search-private")
	u.Click("#inside a.pin")
	u.sees("#objects", "Salaries.txt")
	u.sees(".top [aria-current]", "Content")
	u.doesNotSee("private-files-")
	u.SignIn("Ben", password)
	defer u.SignIn("Anna", password)
	u.Goto(u.ui+"pins?q=salaries", wide, "light")
	u.doesNotSee("Salaries.txt")
	u.Goto(u.ui+"history", wide, "light")
	u.doesNotSee("private-files-")
}
