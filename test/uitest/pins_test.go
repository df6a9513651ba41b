package uitest

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
)

// manyPins is more than a search sorts. BenchmarkConsole measures longer lists.
const manyPins = 6000

// browsesLongList checks that the links between pages lead through all pins, forward and backward.
func browsesLongList(b *browser.Tab, c *itest.Cluster) {
	t := b.T.(*testing.T)
	made := 0
	err := c.Peers[0].PinMany(func() (string, bool) {
		made++
		return fmt.Sprintf(`{"cid": %q, "name": "pin %06d", "metadata": {"hundred": "%d"}}`,
			itest.InlineCID(fmt.Sprint("many ", made)), made, made/100), made <= manyPins
	})
	if err != nil {
		t.Fatal(err)
	}
	page := c.Peers[1].API + "/ui/pins"

	t.Run("by HTTP", func(t *testing.T) { pagesThrough(t, page) })
	t.Run("by the browser", func(t *testing.T) { pagesByLinks(b.In(t), page) })
	pageCheck{"pins", page, "Next"}.check(b)
	pageCheck{"pins-found", page + "?name=pin+00000&q=hundred%3D0", "9 found"}.check(b)
	pageCheck{"pins-missing", page + "?q=" + itest.InlineCID("not pinned"), "is not pinned"}.check(b)
	for _, query := range []string{"?sort=name", "?sort=size"} {
		if n := strings.Count(fetchPage(t, page+query), `id="pin-`); n != 50 {
			t.Errorf("%s shows %d pins, want 50", query, n)
		}
	}
	b.Goto(page, narrow, "light")
	b.Type("#search", "PIN 004711\r")
	says(b, live, "#pins", "pin 004711")
}

var pageLinks = regexp.MustCompile(`id="(earlier|later)" rel="\w+" href="([^"]*)"`)

// pagesThrough follows the links to the last page, and back to the first.
func pagesThrough(t *testing.T, page string) {
	base, _ := url.Parse(page)
	for _, way := range []string{"later", "earlier"} {
		seen, pages := make(map[string]int), 0
		for at := page; ; pages++ {
			page = at
			body := fetchPage(t, at)
			for _, found := range regexp.MustCompile(`title="(pin \d+)"`).FindAllStringSubmatch(body, -1) {
				seen[found[1]]++
			}
			at = ""
			for _, link := range pageLinks.FindAllStringSubmatch(body, -1) {
				if link[1] == way {
					next, err := base.Parse(strings.ReplaceAll(link[2], "&amp;", "&"))
					if err != nil {
						t.Fatal(err)
					}
					at = next.String()
				}
			}
			if at == "" {
				break
			}
		}
		twice := 0
		for _, times := range seen {
			if times > 1 {
				twice++
			}
		}
		t.Logf("%s: %d pages", way, pages+1)
		if len(seen) != manyPins || twice > 0 || pages < manyPins/100 {
			t.Errorf("%s: %d pages show %d pins, %d of them more than once", way, pages+1, len(seen), twice)
		}
	}
}

func fetchPage(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var body strings.Builder
	if err := resp.Write(&body); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %d, %v", url, resp.StatusCode, err)
	}
	return body.String()
}

// rows returns the CIDs on the page.
const rows = "[...document.querySelectorAll('#pins li')].map(r => r.id).join(' ')"

// pagesByLinks clicks some pages forward and back.
func pagesByLinks(b *browser.Tab, page string) {
	b.Goto(page, wide, "light")
	seen := []string{browser.Evaluate[string](b, rows)}
	follow := func(link string) string {
		before := browser.Evaluate[string](b, "location.href")
		b.Click(link)
		now := ""
		itest.Eventually(b.T, time.Minute, func() error {
			if now = browser.Evaluate[string](b,
				"document.readyState == 'complete' ? location.href : ''"); now == "" || now == before {
				return fmt.Errorf("still at %s", before)
			}
			return nil
		})
		return browser.Evaluate[string](b, rows)
	}
	for range 2 {
		seen = append(seen, follow("#later"))
	}
	for n := len(seen) - 2; n >= 0; n-- {
		if got := follow("#earlier"); got != seen[n] || n > 0 && got == seen[n-1] ||
			len(strings.Fields(got)) != 50 {
			b.T.Errorf("page %d on the way back is %q, want %q", n, got, seen[n])
		}
	}
	b.ExpectNoScriptErrors()
}

// managesPin checks that the page of a pin shows the progress of a fetch, and can change and remove
// the pin.
func managesPin(b *browser.Tab, c *itest.Cluster) {
	t := b.T.(*testing.T)
	content := []byte("a block that comes late")
	late, err := c.Peers[0].PutBlock(content)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Peers[0].RPC("block/rm", late); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Peers[1].Do(http.MethodPost,
		"/pins/"+late+"?name=late&meta-where=nowhere"); err != nil {
		t.Fatal(err)
	}
	page := c.Peers[2].API + "/ui/pins/" + late

	t.Run("progress", func(t *testing.T) {
		b := b.In(t)
		b.Goto(c.Peers[2].API+"/ui/pins?state=fetching", wide, "light")
		says(b, live, "#pins", "late")
		pageCheck{"pin-fetching", page, "0 of 3 peers"}.check(b)
		b.Goto(page, wide, "light")
		says(b, live, "#summary", "fetching")
		says(b, live, "#holders", "0 blocks")
		b.Click("#recover")
		says(b, live, ".notice.fine", "Retrying")
		if _, err := c.Peers[0].PutBlock(content); err != nil {
			t.Fatal(err)
		}
		says(b, time.Minute, "#summary", "held on 3 of 3 peers")
		says(b, live, "#summary", fmt.Sprintf("%d B", len(content)))
		b.ExpectNoScriptErrors()
	})
	pageCheck{"pin", page, "held on 3 of 3 peers"}.check(b)
	t.Run("change", func(t *testing.T) { repins(b.In(t), c, page, late) })
	t.Run("change of an old page", func(t *testing.T) { keepsOthersChange(b.In(t), c, page, late) })
	t.Run("unpin", func(t *testing.T) { unpins(b.In(t), c, page, late) })
}

// fill sets the value of a field.
func fill(b *browser.Tab, selector, text string) {
	b.T.Helper()
	browser.Evaluate[string](b, fmt.Sprintf("document.querySelector(%q).value = %q", selector, text))
}

// repins changes the name, copies and label of the pin without JavaScript.
func repins(b *browser.Tab, c *itest.Cluster, page, cid string) {
	b.DisableScripts()
	b.Goto(page, wide, "light")
	fill(b, "#name", "moved")
	fill(b, "#expires", "2001-01-01T00:00")
	b.Click("#change button.main")
	says(b, live, "#fault", "is in the past")
	shoot(b, "console-pin-refused")
	fill(b, "#expires", "")
	fill(b, "#copies", "2")
	fill(b, "input[name=value]", "somewhere")
	b.Click("#change button.main")
	says(b, live, ".notice.fine", "Saved")
	says(b, live, "h1", "moved")
	pin, err := c.Peers[0].Allocation(cid)
	if err != nil || pin.Name != "moved" || pin.ReplicationFactorMin != 2 ||
		pin.ReplicationFactorMax != 2 || pin.Metadata["where"] != "somewhere" {
		b.T.Errorf("the pin is %+v, %v", pin, err)
	}
}

// keepsOthersChange sends an outdated form, which must not overwrite the change of another user.
func keepsOthersChange(b *browser.Tab, c *itest.Cluster, page, cid string) {
	b.Goto(page, wide, "light")
	if _, err := c.Peers[0].Do(http.MethodPost, "/pins/"+cid+"?name=by+another"); err != nil {
		b.T.Fatal(err)
	}
	fill(b, "#name", "mine")
	b.Click("#change button.main")
	says(b, live, "#fault", "Another user has changed this pin")
	if typed := browser.Evaluate[string](b, "document.querySelector('#name').value"); typed != "mine" {
		b.T.Errorf("the form has %q", typed)
	}
	if pin, err := c.Peers[1].Allocation(cid); err != nil || pin.Name != "by another" {
		b.T.Errorf("the pin is %+v, %v", pin, err)
	}
	b.Click("#change button.main")
	says(b, live, ".notice.fine", "Saved")
	if pin, err := c.Peers[1].Allocation(cid); err != nil || pin.Name != "mine" {
		b.T.Errorf("the pin is %+v, %v", pin, err)
	}
}

// unpins removes the pin, and then restores it.
func unpins(b *browser.Tab, c *itest.Cluster, page, cid string) {
	pageCheck{"unpin", page + "/unpin", "Do you want to remove"}.check(b)
	b.Goto(page, wide, "light")
	b.Click("#unpin")
	says(b, live, ".notice.fine", "Removed 1 pin.")
	for _, p := range c.Peers {
		if _, err := p.Allocation(cid); err == nil || !strings.Contains(err.Error(), "404") {
			b.T.Errorf("%s still has the pin: %v", p.Name, err)
		}
	}
	b.Click("#done .undo button")
	says(b, live, ".notice.fine", "Restored 1 pin")
	if pin, err := c.Peers[1].Allocation(cid); err != nil || pin.Name != "mine" {
		b.T.Errorf("after undo the pin is %+v, %v", pin, err)
	}
}
