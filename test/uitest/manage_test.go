package uitest

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// Common tasks with content take few clicks.
func TestContentTasks(t *testing.T) {
	t.Parallel()
	b := browser.Open(t)
	c := itest.Start(t)
	page := c.Peers[0].API + "/ui/pins"

	t.Run("upload and share", func(t *testing.T) { uploadsIntoProject(b.In(t), page) })
	t.Run("replace a website", func(t *testing.T) { replacesWebsite(b.In(t), c, page) })
	t.Run("add again", func(t *testing.T) { addsAgain(b.In(t), c, page) })
	t.Run("publish a pin", func(t *testing.T) { publishesPin(b.In(t), c, page) })
	fillCluster(t, b.In(t), page)
	pageCheck{"content", page, "Festival photos"}.check(b)
	pageCheck{"content-project", page + "?project=Festival+photos", "12 found"}.check(b)
	t.Run("compact", func(t *testing.T) { isCompact(b.In(t), c, page) })
	t.Run("search", func(t *testing.T) { searches(b.In(t), page) })
	t.Run("fix a stuck pin", func(t *testing.T) { fixesStuckPin(b.In(t), c, page) })
	t.Run("remove a project", func(t *testing.T) { removesProject(b.In(t), c, page) })
	t.Run("change many", func(t *testing.T) { changesMany(b.In(t), c, page) })
}

// uploadsIntoProject drops a folder on a project and copies its link, with two clicks.
func uploadsIntoProject(b *browser.Tab, page string) {
	dir := testkit.TempTree(b.T, website(b.T, "first edition"))
	b.Goto(page+"?project=Festival", wide, "light")
	b.Drop("main", filepath.Join(dir, "harbour-festival"))
	b.Click("dialog .go button")
	says(b, time.Minute, ".outcome", "Uploaded and pinned")
	link := attribute(b, ".outcome a.open", "href")
	b.Click(".outcome .copy")
	says(b, live, ".outcome .copy", "Copied")
	expectMaxClicks(b, "upload a folder and copy its link", 2)
	shoot(b, "console-published")
	b.Goto(link, wide, "light")
	says(b, live, "h1", "Harbour festival, first edition")
}

// pinNamed returns the CID of the pin with a name.
func pinNamed(t testing.TB, c *itest.Cluster, name string) string {
	t.Helper()
	found := ""
	itest.Eventually(t, live, func() error {
		all, err := c.Peers[1].Allocations()
		for cid, pin := range all {
			if strings.Contains(pin, fmt.Sprintf("%q:%q", "name", name)) {
				found = cid
				return nil
			}
		}
		return fmt.Errorf("there is no pin %q among %d, %v", name, len(all), err)
	})
	return found
}

// replacesWebsite uploads a new version of a website. It keeps the name, the labels and the number
// of copies.
func replacesWebsite(b *browser.Tab, c *itest.Cluster, page string) {
	old := pinNamed(b.T, c, "harbour-festival")
	if _, err := c.Peers[0].Do(http.MethodPost, "/pins/"+old+"?name=harbour-festival&"+
		"meta-project=Festival&replication-min=2&replication-max=2"); err != nil {
		b.T.Fatal(err)
	}
	dir := testkit.TempTree(b.T, website(b.T, "second edition"))
	b.Goto(page, wide, "light")
	b.Click("#pins a.pin")
	says(b, live, "#replace", "Replace")
	b.ChooseFiles("#replace-file", filepath.Join(dir, "harbour-festival"))
	says(b, time.Minute, "#done", "New version uploaded.")
	expectMaxClicks(b, "replace a website", 2)
	next := pinNamed(b.T, c, "harbour-festival")
	pin, err := c.Peers[2].Allocation(next)
	if err != nil || next == old || pin.Metadata["project"] != "Festival" ||
		pin.ReplicationFactorMax != 2 {
		b.T.Errorf("the new version is %+v, %v", pin, err)
	}
	if _, err := c.Peers[2].Allocation(old); err == nil {
		b.T.Error("the old version is still pinned")
	}
	c.Acked(next)
}

// addsAgain uploads existing content, which keeps its name, labels and number of copies.
func addsAgain(b *browser.Tab, c *itest.Cluster, page string) {
	cid := pinNamed(b.T, c, "harbour-festival")
	if _, err := c.Peers[0].Do(http.MethodPost, "/pins/"+cid+"?name=The+festival&"+
		"meta-project=Festival&replication-min=2&replication-max=2"); err != nil {
		b.T.Fatal(err)
	}
	dir := testkit.TempTree(b.T, website(b.T, "second edition"))
	b.Goto(c.Peers[0].API+"/ui/add", wide, "light")
	b.ChooseFiles("#upload-folder", filepath.Join(dir, "harbour-festival"))
	says(b, live, ".chosen", "Selected: 4 files")
	choosePin(b)
	b.Click("form.upload button.main")
	says(b, time.Minute, "#outcome", "Uploaded and pinned")
	pin, err := c.Peers[1].Allocation(cid)
	if err != nil || pin.Name != "The festival" || pin.Metadata["project"] != "Festival" ||
		pin.ReplicationFactorMin != 2 {
		b.T.Errorf("after adding it again the pin is %+v, %v", pin, err)
	}
}

// publishesPin gives a pin a name.
func publishesPin(b *browser.Tab, c *itest.Cluster, page string) {
	b.Goto(page+"/"+pinNamed(b.T, c, "The festival"), wide, "light")
	b.Click("#publish")
	says(b, time.Minute, "#done", "published The festival")
	b.Goto(attribute(b, "#open", "href"), wide, "light")
	says(b, live, "h1", "Harbour festival, second edition")
}

// fillCluster uploads photos into a project, and a dataset.
func fillCluster(t *testing.T, b *browser.Tab, page string) {
	all := photos(t, 12)
	dir := testkit.TempTree(t, all)
	var files []string
	for name := range all {
		files = append(files, filepath.Join(dir, name))
	}
	add := strings.Replace(page, "/pins", "/add", 1)
	b.Goto(add, wide, "light")
	choosePin(b)
	b.Type("#project", "Festival photos")
	b.ChooseFiles("#upload-files", files...)
	says(b, live, ".chosen", "Selected: 12 files")
	b.Click("#wrap") // off: each photo gets its own pin
	shoot(b, "console-add-options")
	b.Click("form.upload button.main")
	says(b, time.Minute, "#outcome", "Uploaded and pinned")
	b.Goto(page+"?project=Tides", wide, "light")
	b.Drop("main", filepath.Join(testkit.TempTree(t, dataset(6)), "tide-gauges"))
	b.Click("dialog .go button")
	says(b, time.Minute, ".outcome", "Uploaded and pinned")
}

// isCompact checks the height of a page with 50 long names on a phone.
func isCompact(b *browser.Tab, c *itest.Cluster, page string) {
	made := 0
	err := c.Peers[0].PinMany(func() (string, bool) {
		made++
		return fmt.Sprintf(`{"cid": %q, "name": "minutes-of-the-meeting-of-the-harbour-board-%d.pdf", `+
			`"metadata": {"project": "Minutes"}}`, itest.InlineCID(fmt.Sprint("compact ", made)),
			made), made <= 60
	})
	if err != nil {
		b.T.Fatal(err)
	}
	b.Goto(page+"?project=Minutes", narrow, "light")
	shoot(b, "console-content-fifty")
	rows, height := browser.Evaluate[int64](b, "document.querySelectorAll('#pins li').length"),
		browser.Evaluate[int64](b, "document.documentElement.scrollHeight")
	if rows != 50 || height > 4000 {
		b.T.Errorf("%d pins are %d pixels high, want 50 on 4000 at most", rows, height)
	}
	b.T.Logf("%d pins are %d pixels high", rows, height)
}

// searches finds a file inside a pinned folder.
func searches(b *browser.Tab, page string) {
	b.Goto(page, wide, "light")
	b.Type("#search", "2026-03\r")
	says(b, live, "#inside", "in tide-gauges")
	b.Click("#inside a.pin")
	says(b, live, "pre.preview", "2026-03-01")
	b.ExpectNoScriptErrors()
}

// fixesStuckPin uploads a file that no peer could fetch.
func fixesStuckPin(b *browser.Tab, c *itest.Cluster, page string) {
	content := []byte("The log of the pilot boat, saved on an old laptop.\n")
	dir := testkit.TempTree(b.T, map[string][]byte{"pilot.log": content,
		"other.log": []byte("another file")})
	cid, err := c.Peers[0].Add(content, "cid-version=1&only-hash=true&pin=false")
	if err != nil {
		b.T.Fatal(err)
	}
	if _, err := c.Peers[1].Do(http.MethodPost, "/pins/"+cid+"?name=pilot.log"); err != nil {
		b.T.Fatal(err)
	}
	pageCheck{"stuck", page + "/" + cid, "No peer has the complete content"}.check(b)
	b.Goto(page+"/"+cid, wide, "light")
	b.ChooseFiles("#upload-files", filepath.Join(dir, "other.log"))
	says(b, live, "#outcome", "has other content")
	b.Clicks()
	b.Goto(page, wide, "light")
	says(b, live, "#pins", "pilot.log")
	b.Click("#pins a.pin")
	says(b, live, "#repair", "No peer has the complete content")
	b.ChooseFiles("#upload-files", filepath.Join(dir, "pilot.log"))
	says(b, live, "#done", "Missing content uploaded.")
	says(b, time.Minute, "#summary", "held on 3 of 3 peers")
	expectMaxClicks(b, "fix a stuck pin", 2)
	shoot(b, "console-mended")
	c.Acked(cid)
}

// removesProject removes all photos, and then restores them.
func removesProject(b *browser.Tab, c *itest.Cluster, page string) {
	cid := pinNamed(b.T, c, "IMG_2041.jpg")
	b.Goto(page, wide, "light")
	b.Click(fmt.Sprintf(".projects a[href=%q]", "/ui/pins?"+url.Values{
		"project": {"Festival photos"}}.Encode()))
	says(b, live, "h1", "Festival photos")
	b.Click("#remove-found")
	says(b, time.Minute, "#done", "Removed 12 pins.")
	expectMaxClicks(b, "remove a project", 2)
	shoot(b, "console-removed")
	if _, err := c.Peers[1].Allocation(cid); err == nil {
		b.T.Error("a photo is still pinned")
	}
	b.Click("#done .undo button")
	says(b, time.Minute, "#done", "Restored 12 pins")
	expectMaxClicks(b, "undo that", 1)
	if pin, err := c.Peers[1].Allocation(cid); err != nil || pin.Name != "IMG_2041.jpg" ||
		pin.Metadata["project"] != "Festival photos" {
		b.T.Errorf("after undo the photo is %+v, %v", pin, err)
	}
}

// changesMany changes the project and the number of copies of selected pins.
func changesMany(b *browser.Tab, c *itest.Cluster, page string) {
	cid := pinNamed(b.T, c, "IMG_2041.jpg")
	b.Goto(page+"?project=Festival+photos", wide, "light")
	b.Click("#every")
	says(b, live, "#selected", "12 selected")
	shoot(b, "console-selected")
	b.Click("#chosen .menu:nth-of-type(1) summary")
	b.Type("#chosen input[name=project]", "Archive")
	b.Click("#chosen button[value=project]")
	says(b, live, "#done", "12 pins changed")
	b.Goto(page+"?project=Archive", wide, "light")
	b.Click("#pin-" + cid + " input")
	b.Click("#chosen .menu:nth-of-type(4) summary")
	browser.Evaluate[string](b, "document.querySelector('#chosen select[name=copies]').value = '2'")
	b.Click("#chosen button[value=copies]")
	says(b, live, "#done", "1 pin changed")
	if pin, err := c.Peers[1].Allocation(cid); err != nil || pin.ReplicationFactorMax != 2 ||
		pin.Metadata["project"] != "Archive" {
		b.T.Errorf("the pin is %+v, %v", pin, err)
	}
	b.ExpectNoScriptErrors()
}
