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
	o := consoleUser{Tab: browser.Open(t), dns: dnstest.Start(t)}
	dir := testkit.TempTree(t, map[string][]byte{"settings.yaml": fmt.Appendf(nil,
		"gateway: {dns_server: %q}\n", o.dns.Addr)})
	o.c = itest.Start(t, "--config", filepath.Join(dir, "settings.yaml"))
	o.ui = o.c.Peers[0].API + "/ui/"
	o.token = o.closeCluster()
	o.c.As(o.token)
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
			o := o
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
func (o consoleUser) closeCluster() string {
	o.Goto(o.ui+"admin", wide, "light")
	o.Type("#user-name", "Anna")
	o.Type("#user-password", password+"\r")
	o.sees(".notice.fine", "Anna can sign in now.")
	o.Type("#token-may", "do everything")
	o.Type("#token-name", "Website build\r")
	o.sees("#secret", "ul_")
	return browser.Evaluate[string](o.Tab, "document.querySelector('#secret').textContent")
}

func (o consoleUser) begin() {
	o.Goto(o.ui+"pins", wide, "light")
	o.Clicks()
}

func (o consoleUser) sees(selector, text string) {
	o.T.Helper()
	says(o.Tab, time.Minute, selector, text)
}

// open clicks on a name in the list.
func (o consoleUser) open(label string) {
	o.T.Helper()
	o.Click("#name-" + label + " a.pin")
	o.sees("#versions", "current")
	o.AwaitLoad()
}

// did waits for the notice of a change.
func (o consoleUser) did(text string) {
	o.T.Helper()
	o.sees("#done", text)
	o.AwaitLoad()
}

// picture checks the current page in all sizes and colours.
func (o consoleUser) picture(name, want string) {
	// With a fragment the browser would not load the page again.
	url := browser.Evaluate[string](o.Tab, "location.href.split('#')[0]")
	pageCheck{name, url, want}.check(o.Tab)
}

// visitorsGet checks the response of every gateway at a path, at HOST/PATH or at a URL.
func (o consoleUser) visitorsGet(address string, status int, text string) {
	o.T.Helper()
	host, path, _ := strings.Cut(strings.TrimPrefix(address, "http://"), "/")
	for _, p := range o.c.Peers {
		itest.Eventually(o.T, promptly(), func() error {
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
func (o consoleUser) file(name, content string) string {
	return filepath.Join(testkit.TempTree(o.T, map[string][]byte{name: []byte(content)}), name)
}

func (o consoleUser) publishes() {
	tree := map[string][]byte{"Spring fair/Offers/Offer Miller.txt": []byte("Two stands, 400 euros"),
		"Spring fair/Guests.csv": []byte("name,company\n")}
	for name, content := range photos(o.T, 3) {
		tree["Spring fair/"+name] = content
	}
	o.Click("#add")
	o.ChooseFiles("#upload-folder", filepath.Join(testkit.TempTree(o.T, tree), "Spring fair"))
	o.Click(".go button")
	o.did("Anna published Spring fair")
	o.Click("#share .copy")
	o.sees("#share .copy", "Copied")
	expectMaxClicks(o.Tab, "publish a folder and send the link", 4)
	o.sees("#open", "http://spring-fair.ipns.localhost:")
	o.visitorsGet("/ipns/spring-fair/Offers/Offer%20Miller.txt", 200, "Two stands")
	archive := strings.TrimPrefix(attribute(o.Tab, "#download", "href"), o.c.Peers[0].Gateway)
	o.visitorsGet(archive, 200, "PK\x03\x04")
	o.picture("name-folder", "Guests.csv")
}

func (o consoleUser) finds() {
	o.Click("#search")
	o.Key("miller\r")
	o.sees("#inside", "in Spring fair/Offers")
	expectMaxClicks(o.Tab, "find a file in a folder", 1)
	o.picture("search", "Offer Miller.txt")
	o.Click("#inside a.pin")
	o.sees("pre.preview", "Two stands")
	o.sees("#open", "/Offers/Offer%20Miller.txt")
}

func (o consoleUser) renames() {
	o.open("spring-fair")
	o.Click("#rename summary")
	o.sees("#rename:has(#to:focus)", "New name")
	shoot(o.Tab, "console-rename")
	o.Key("Trade fair\r")
	o.did("Anna renamed Spring fair to Trade fair")
	expectMaxClicks(o.Tab, "rename", 2)
	o.visitorsGet("/ipns/trade-fair/Guests.csv", 200, "company")
	o.visitorsGet("/ipns/spring-fair/Guests.csv", 200, "company")
}

func (o consoleUser) replaces() {
	o.drops("anybody", o.file("Price list.txt", "Apples 3.00"))
	o.did("Anna published Price list")
	o.begin()
	o.open("price-list")
	o.ChooseFiles("#replace-file", o.file("Prices in May.txt", "Apples 3.50"))
	o.did("Anna replaced Price list")
	expectMaxClicks(o.Tab, "put a new version behind the same link", 2)
	o.visitorsGet("/ipns/price-list", 200, "3.50")
	o.Click("#done button")
	o.did("Anna rolled back Price list")
	o.visitorsGet("/ipns/price-list", 200, "3.00")
	o.Click("#versions button")
	o.sees("pre.preview", "3.50")
	o.visitorsGet("/ipns/price-list", 200, "3.50")
	o.picture("name-file", "Prices in May.txt")

	o.begin() // the same title again replaces nothing unasked
	o.drops("anybody", o.file("Price list.txt", "Pears 2.00"))
	o.answersPrompt("“Price list” is already published", "new")
	o.sees("#open", "/ipns/price-list-2")
	o.visitorsGet("/ipns/price-list", 200, "3.50")
}

func (o consoleUser) takesBack() {
	o.open("price-list")
	direct := strings.TrimPrefix(attribute(o.Tab, "#versions a.open", "href"), o.c.Peers[0].Gateway)
	o.Click("#down")
	o.sees("#gone", "Copies that others have made stay")
	expectMaxClicks(o.Tab, "take a link back", 2)
	o.visitorsGet("/ipns/price-list", 410, "")
	o.picture("name-down", "Taken down")
	o.Click("#deny")
	o.sees("#gone", "are blocked too")
	o.visitorsGet(direct, 410, "")
	o.Click("#up")
	o.did("Anna brought back Price list")
	o.visitorsGet("/ipns/price-list", 200, "3.50")
	o.visitorsGet(direct, 200, "3.50")
}

// invites gives Ben access and one name. He can change that one, and no other.
func (o consoleUser) invites() {
	o.Click(`.top a[href="/ui/admin"]`)
	o.sees("#new-user", "New user")
	o.Click("#new-user summary")
	o.Type("#user-name", "Ben")
	o.Type("#user-password", password)
	o.Click("#new-user button")
	o.sees(".notice.fine", "Ben can sign in now.")
	expectMaxClicks(o.Tab, "give a colleague access", 3)
	o.begin()
	o.open("price-list")
	o.Click("#hand-over summary")
	o.Type("#heir", "Ben")
	o.Click("#hand-over button")
	o.sees("#owner", "Ben")

	o.SignIn("Ben", password)
	defer o.SignIn("Anna", password)
	o.begin()
	o.open("price-list")
	o.ChooseFiles("#replace-file", o.file("Price list.txt", "Apples 35.00"))
	o.did("Ben replaced Prices in May.txt with Price list.txt in Price list")
	o.begin()
	o.open("trade-fair")
	if browser.Evaluate[bool](o.Tab, "!!document.querySelector('#down, #replace, .undo')") {
		o.T.Error("the page offers Ben to change Anna's folder")
	}
	for _, action := range []string{"", "/remove"} {
		if status := browser.Evaluate[int](o.Tab, `fetch(location.pathname + '`+action+`', {
			method: 'POST', body: new URLSearchParams('do=down&path=/Guests.csv')
		}).then(r => r.status)`); status != http.StatusForbidden {
			o.T.Errorf("Ben's POST %q to Anna's folder: status %d", action, status)
		}
	}
}

func (o consoleUser) readsHistory() {
	o.Click(`.top a[href="/ui/history"]`)
	o.sees(".history li", "Ben replaced Prices in May.txt")
	o.sees("#live", "Anna took down Price list")
	expectMaxClicks(o.Tab, "see who changed what", 1)
	o.picture("history-names", "Anna published Spring fair")
	o.Click(".history li:first-child button")
	o.did("Anna rolled back Price list")
	o.visitorsGet("/ipns/price-list", 200, "3.50")
}

func (o consoleUser) addsDomain() {
	const host = "festival.example.org"
	site := website(o.T, "first edition")
	site["harbour-festival/_redirects"] = []byte("/plan /programme.html 301\n/tickets\n")
	site["harbour-festival/.git/config"] = []byte("private")
	site["harbour-festival/.well-known/security.txt"] = []byte("contact")
	o.drops("anybody", filepath.Join(testkit.TempTree(o.T, site), "harbour-festival"))
	o.did("Anna published harbour-festival")
	o.sees("#left-out", "Hidden files were left out: .git.")
	shootAll(o.Tab, "left-out")
	o.visitorsGet("/ipns/harbour-festival/.git/config", 404, "")
	o.visitorsGet("/ipns/harbour-festival/.well-known/security.txt", 200, "contact")
	o.sees("#warnings", "_redirects, line 2")
	o.Click("#host")
	o.Key("https://Festival.example.org/")
	o.Click("#add-domain")
	o.sees(".record", host)
	o.Click(".record dd:last-child .copy")
	expectMaxClicks(o.Tab, "publish a website under an own domain", 5)
	o.picture("name-website", "Value")
	record := browser.Evaluate[[]string](o.Tab,
		"[...document.querySelectorAll('.record code')].map(field => field.textContent)")
	o.dns.Set(record[1] + " " + record[0] + " " + record[2])
	o.sees(".domain.works", host)
	shoot(o.Tab, "console-domain-works")
	o.visitorsGet(host+"/", 200, "first edition")
}
