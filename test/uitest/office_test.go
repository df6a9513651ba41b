package uitest

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/dnstest"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const password = "a long password"

// consoleUser is a person at the console of a cluster. Each task begins on the page Content.
type consoleUser struct {
	*browser.Tab
	c     *itest.Cluster
	dns   *dnstest.Server
	ui    string
	token string // of an administrator
}

// The eight tasks of an office person take few clicks, and visitors of all gateways see the result.
func TestOffice(t *testing.T) {
	t.Parallel()
	u := consoleUser{Tab: browser.Open(t), dns: dnstest.Start(t)}
	dir := testkit.TempTree(t, map[string][]byte{"settings.yaml": fmt.Appendf(nil,
		"gateway: {dns_server: %q}\n", u.dns.Addr)})
	u.c = itest.Start(t, "--config", filepath.Join(dir, "settings.yaml"))
	u.ui = u.c.Peers[0].API + "/ui/"
	u.token = u.closeCluster()
	u.c.As(u.token)
	for _, task := range []struct {
		name string
		do   func(consoleUser)
	}{
		{"publish", consoleUser.publishes}, {"find", consoleUser.finds}, {"rename", consoleUser.renames},
		{"new version", consoleUser.replaces}, {"take back", consoleUser.takesBack},
		{"colleague", consoleUser.invites}, {"who changed what", consoleUser.readsHistory},
		{"own domain", consoleUser.addsDomain},
		{"preview", consoleUser.previews}, {"change a folder", consoleUser.changesFolder},
		{"share", consoleUser.shares},
		{"add again", consoleUser.addsAgain}, {"broken website", consoleUser.isWarned},
		{"only me", consoleUser.keepsPrivate}, {"by link", consoleUser.sharesByLink},
		{"find private", consoleUser.findsPrivate},
		{"changed meanwhile", consoleUser.replacesOnlyWhatWasShown},
		{"one size", consoleUser.seesOneSize}, {"reader", consoleUser.sharesWithAReader},
		{"tenant", consoleUser.addsAsTenant},
		{"earlier links", consoleUser.keepsEarlierLinks}, {"delete", consoleUser.deletes},
	} {
		done := t.Run(task.name, func(t *testing.T) {
			o := u
			o.Tab = o.In(t)
			o.begin()
			task.do(o)
			o.ExpectNoScriptErrors()
		})
		if !done {
			return // later tasks build on it, and each would wait for a minute
		}
	}
}

// closeCluster makes Anna the first user, and returns a token for the test.
func (u consoleUser) closeCluster() string {
	u.Goto(u.ui+"admin", wide, "light")
	u.Type("#user-name", "Anna")
	u.Type("#user-password", password+"\r")
	u.sees(".notice.fine", "Anna can sign in now.")
	u.Type("#token-may", "do everything")
	u.Type("#token-name", "Website build\r")
	u.sees("#secret", "ul_")
	return browser.Evaluate[string](u.Tab, "document.querySelector('#secret').textContent")
}

func (u consoleUser) begin() {
	u.Goto(u.ui+"pins", wide, "light")
	u.Clicks()
}

func (u consoleUser) sees(selector, text string) {
	u.T.Helper()
	says(u.Tab, time.Minute, selector, text)
}

// open clicks on a name in the list.
func (u consoleUser) open(label string) {
	u.T.Helper()
	u.Click("#name-" + label + " a.pin")
	u.sees("#versions", "current")
	u.AwaitLoad()
}

// did waits for the notice of a change.
func (u consoleUser) did(text string) {
	u.T.Helper()
	u.sees("#done", text)
	u.AwaitLoad()
}

// picture checks the current page in all sizes and colours.
func (u consoleUser) picture(name, want string) {
	// With a fragment the browser would not load the page again.
	url := browser.Evaluate[string](u.Tab, "location.href.split('#')[0]")
	pageCheck{name, url, want}.check(u.Tab)
}

// visitorsGet checks the response of every gateway at a path, at HOST/PATH or at a URL.
func (u consoleUser) visitorsGet(address string, status int, text string) {
	u.T.Helper()
	host, path, _ := strings.Cut(strings.TrimPrefix(address, "http://"), "/")
	for _, p := range u.c.Peers {
		itest.Eventually(u.T, promptly(), func() error {
			req, err := http.NewRequest(http.MethodGet, p.Gateway+"/"+path, nil)
			if err != nil {
				return err
			}
			req.Host = host
			resp, err := http.DefaultTransport.RoundTrip(req)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if resp.StatusCode != status || !strings.Contains(string(body), text) {
				return fmt.Errorf("%s on %s: %s %.200q, want %d %q", address, p.Name, resp.Status, body,
					status, text)
			}
			return err
		})
	}
}

// file writes a file, and returns its path.
func (u consoleUser) file(name, content string) string {
	return filepath.Join(testkit.TempTree(u.T, map[string][]byte{name: []byte(content)}), name)
}

func (u consoleUser) publishes() {
	tree := map[string][]byte{"Spring fair/Offers/Offer Miller.txt": []byte("Two stands, 400 euros"),
		"Spring fair/Guests.csv": []byte("name,company\n")}
	for name, content := range photos(u.T, 3) {
		tree["Spring fair/"+name] = content
	}
	u.Click("#add")
	u.ChooseFiles("#upload-folder", filepath.Join(testkit.TempTree(u.T, tree), "Spring fair"))
	u.Click(".go button")
	u.did("Anna published Spring fair")
	u.Click("#share .copy")
	u.sees("#share .copy", "Copied")
	expectMaxClicks(u.Tab, "publish a folder and send the link", 4)
	u.sees("#open", "http://spring-fair.ipns.localhost:")
	u.visitorsGet("/ipns/spring-fair/Offers/Offer%20Miller.txt", 200, "Two stands")
	archive := strings.TrimPrefix(attribute(u.Tab, "#download", "href"), u.c.Peers[0].Gateway)
	u.visitorsGet(archive, 200, "PK\x03\x04")
	u.picture("name-folder", "Guests.csv")
}

func (u consoleUser) finds() {
	u.Click("#search")
	u.Key("miller\r")
	u.sees("#inside", "in Spring fair/Offers")
	expectMaxClicks(u.Tab, "find a file in a folder", 1)
	u.picture("search", "Offer Miller.txt")
	u.Click("#inside a.pin")
	u.sees("pre.preview", "Two stands")
	u.sees("#open", "/Offers/Offer%20Miller.txt")
}

func (u consoleUser) renames() {
	u.open("spring-fair")
	u.Click("#rename summary")
	u.sees("#rename:has(#to:focus)", "New name")
	shoot(u.Tab, "console-rename")
	u.Key("Trade fair\r")
	u.did("Anna renamed Spring fair to Trade fair")
	expectMaxClicks(u.Tab, "rename", 2)
	u.visitorsGet("/ipns/trade-fair/Guests.csv", 200, "company")
	u.visitorsGet("/ipns/spring-fair/Guests.csv", 200, "company")
}

func (u consoleUser) replaces() {
	u.drops("anybody", u.file("Price list.txt", "Apples 3.00"))
	u.did("Anna published Price list")
	u.begin()
	u.open("price-list")
	u.ChooseFiles("#replace-file", u.file("Prices in May.txt", "Apples 3.50"))
	u.did("Anna replaced Price list")
	expectMaxClicks(u.Tab, "put a new version behind the same link", 2)
	u.visitorsGet("/ipns/price-list", 200, "3.50")
	u.Click("#done button")
	u.did("Anna rolled back Price list")
	u.visitorsGet("/ipns/price-list", 200, "3.00")
	u.Click("#versions button")
	u.sees("pre.preview", "3.50")
	u.visitorsGet("/ipns/price-list", 200, "3.50")
	u.picture("name-file", "Prices in May.txt")

	u.begin() // the same title again replaces nothing unasked
	u.drops("anybody", u.file("Price list.txt", "Pears 2.00"))
	u.answersPrompt("“Price list” is already published", "new")
	u.sees("#open", "/ipns/price-list-2")
	u.visitorsGet("/ipns/price-list", 200, "3.50")
}

func (u consoleUser) takesBack() {
	u.open("price-list")
	direct := strings.TrimPrefix(attribute(u.Tab, "#versions a.open", "href"), u.c.Peers[0].Gateway)
	u.Click("#down")
	u.sees("#gone", "Copies that others have made stay")
	expectMaxClicks(u.Tab, "take a link back", 2)
	u.visitorsGet("/ipns/price-list", 410, "")
	u.picture("name-down", "Taken down")
	u.Click("#deny")
	u.sees("#gone", "are blocked too")
	u.visitorsGet(direct, 410, "")
	u.Click("#up")
	u.did("Anna brought back Price list")
	u.visitorsGet("/ipns/price-list", 200, "3.50")
	u.visitorsGet(direct, 200, "3.50")
}

// invites gives Ben access and one name. He can change that one, and no other.
func (u consoleUser) invites() {
	u.Click(`.top a[href="/ui/admin"]`)
	u.sees("#new-user", "New user")
	u.Click("#new-user summary")
	u.Type("#user-name", "Ben")
	u.Type("#user-password", password)
	u.Click("#new-user button")
	u.sees(".notice.fine", "Ben can sign in now.")
	expectMaxClicks(u.Tab, "give a colleague access", 3)
	u.begin()
	u.open("price-list")
	u.Click("#hand-over summary")
	u.Type("#heir", "Ben")
	u.Click("#hand-over button")
	u.sees("#owner", "Ben")

	u.SignIn("Ben", password)
	defer u.SignIn("Anna", password)
	u.begin()
	u.open("price-list")
	u.ChooseFiles("#replace-file", u.file("Price list.txt", "Apples 35.00"))
	u.did("Ben replaced Prices in May.txt with Price list.txt in Price list")
	u.begin()
	u.open("trade-fair")
	if browser.Evaluate[bool](u.Tab, "!!document.querySelector('#down, #replace, .undo')") {
		u.T.Error("the page offers Ben to change Anna's folder")
	}
	for _, action := range []string{"", "/remove"} {
		if status := browser.Evaluate[int](u.Tab, `fetch(location.pathname + '`+action+`', {
			method: 'POST', body: new URLSearchParams('do=down&path=/Guests.csv')
		}).then(r => r.status)`); status != http.StatusForbidden {
			u.T.Errorf("Ben's POST %q to Anna's folder: status %d", action, status)
		}
	}
}

func (u consoleUser) readsHistory() {
	u.Click(`.top a[href="/ui/history"]`)
	u.sees(".history li", "Ben replaced Prices in May.txt")
	u.sees("#live", "Anna took down Price list")
	expectMaxClicks(u.Tab, "see who changed what", 1)
	u.picture("history-names", "Anna published Spring fair")
	u.Click(".history li:first-child button")
	u.did("Anna rolled back Price list")
	u.visitorsGet("/ipns/price-list", 200, "3.50")
}

func (u consoleUser) addsDomain() {
	const host = "festival.example.org"
	site := website(u.T, "first edition")
	site["harbour-festival/_redirects"] = []byte("/plan /programme.html 301\n/tickets\n")
	site["harbour-festival/.git/config"] = []byte("private")
	site["harbour-festival/.well-known/security.txt"] = []byte("contact")
	u.drops("anybody", filepath.Join(testkit.TempTree(u.T, site), "harbour-festival"))
	u.did("Anna published harbour-festival")
	u.sees("#left-out", "Hidden files were left out: .git.")
	shootAll(u.Tab, "left-out")
	u.visitorsGet("/ipns/harbour-festival/.git/config", 404, "")
	u.visitorsGet("/ipns/harbour-festival/.well-known/security.txt", 200, "contact")
	u.sees("#warnings", "_redirects, line 2")
	u.Click("#host")
	u.Key("https://Festival.example.org/")
	u.Click("#add-domain")
	u.sees(".record", host)
	u.Click(".record dd:last-child .copy")
	expectMaxClicks(u.Tab, "publish a website under an own domain", 5)
	u.picture("name-website", "Value")
	record := browser.Evaluate[[]string](u.Tab,
		"[...document.querySelectorAll('.record code')].map(field => field.textContent)")
	u.dns.Set(record[1] + " " + record[0] + " " + record[2])
	u.sees(".domain.works", host)
	shoot(u.Tab, "console-domain-works")
	u.visitorsGet(host+"/", 200, "first edition")
}
