package uitest

import (
	"encoding/json"
	"fmt"
	"io"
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

// odd is a name with many special characters.
const odd = `a "b" <i>&amp; 100%25 #?+ü;=`

// managesFiles checks that changes of files on the pages of one peer appear on all others.
func managesFiles(b *browser.Tab, c *itest.Cluster) {
	t := b.T.(*testing.T)
	page := c.Peers[0].API + "/ui/files"

	t.Run("folder", func(t *testing.T) { makesFolder(b.In(t), c, page) })
	t.Run("upload", func(t *testing.T) { uploads(b.In(t), c, page) })
	pageCheck{"files", page, "1 item"}.check(b)
	pageCheck{"files-folder", pageOf(page, "/"+odd), "photos"}.check(b)
	pageCheck{"files-file", pageOf(page, "/"+odd+"/one.txt"), "Download"}.check(b)
	t.Run("replace", func(t *testing.T) { replacesFile(b.In(t), c, page) })
	t.Run("rename", func(t *testing.T) { renamesByKeyboard(b.In(t), c, page) })
	t.Run("remove", func(t *testing.T) { removes(b.In(t), c, page) })
	t.Run("without scripts", func(t *testing.T) { changesWithoutScripts(b.In(t), c, page) })
	t.Run("large folder", func(t *testing.T) { looksAtLargeFolder(b.In(t), c, page) })
}

func pageOf(page, path string) string { return page + "?" + url.Values{"path": {path}}.Encode() }

// listed waits until a folder on a peer has exactly these entries.
func listed(t testing.TB, p *itest.Peer, dir string, want ...string) {
	t.Helper()
	itest.Eventually(t, live, func() error {
		answer, err := p.RPC("files/ls", "arg="+dir) // dir may have an equals sign
		if err != nil {
			return err
		}
		var got struct{ Entries []struct{ Name string } }
		if err := json.Unmarshal([]byte(answer), &got); err != nil {
			return err
		}
		missing := make(map[string]bool)
		for _, name := range want {
			missing[name] = true
		}
		for _, e := range got.Entries {
			if !missing[e.Name] {
				return fmt.Errorf("there is a %q in %s", e.Name, dir)
			}
			delete(missing, e.Name)
		}
		if len(missing) > 0 {
			return fmt.Errorf("%v is missing in %s", missing, dir)
		}
		return nil
	})
}

func makesFolder(b *browser.Tab, c *itest.Cluster, page string) {
	b.Goto(c.Peers[0].API+"/ui/pins", wide, "light")
	shoot(b, "console-content-empty")
	b.Click("#files a")
	says(b, live, "main", "This folder is empty.")
	b.Click("#folder summary")
	b.Type("#new-folder", odd+"\r")
	says(b, live, "#entries", odd)
	listed(b.T, c.Peers[1], "/", odd)
	b.Click("#folder summary")
	b.Type("#new-folder", odd+"\r")
	says(b, live, "#new-folder-fault", "already")
	itest.Eventually(b.T, live, func() error {
		if typed := browser.Evaluate[string](b, "document.activeElement.value ?? ''"); typed != odd {
			return fmt.Errorf("the field with the focus has %q", typed)
		}
		return nil
	})
	shoot(b, "console-files-refused")
	b.Click("#entries a.pin")
	says(b, live, ".crumbs", odd)
}

func uploads(b *browser.Tab, c *itest.Cluster, page string) {
	dir := testkit.TempTree(b.T, map[string][]byte{
		"one.txt": []byte("one"), odd: []byte("odd"), "photos/in ner/two.txt": []byte("two"),
		"photos/nothing/": nil, "photos/empty": {},
	})
	b.Goto(pageOf(page, "/"+odd), wide, "light")
	b.ChooseFiles("#upload-files", filepath.Join(dir, "one.txt"), filepath.Join(dir, odd))
	says(b, time.Minute, "#entries", "one.txt")
	b.Drop("main", filepath.Join(dir, "photos"))
	says(b, time.Minute, "#entries", "photos")
	listed(b.T, c.Peers[1], "/"+odd, "one.txt", odd, "photos")
	listed(b.T, c.Peers[2], "/"+odd+"/photos", "in ner", "nothing", "empty")
	listed(b.T, c.Peers[2], "/"+odd+"/photos/nothing")
	for path, want := range map[string]string{"/" + odd: "odd", "/photos/in ner/two.txt": "two",
		"/photos/empty": ""} {
		if got, err := c.Peers[1].RPC("files/read", "arg=/"+odd+path); err != nil || got != want {
			b.T.Errorf("%s: %q, %v", path, got, err)
		}
	}
	b.ChooseFiles("#upload-files", filepath.Join(dir, "one.txt"))
	says(b, live, "#outcome", "“one.txt” already exists")
	b.Click(".question button[value=cancel]")
	for _, row := range [][3]string{{"keep", "one.txt", "one (2).txt"}, {"replace", odd, odd}} {
		answer, source, name := row[0], row[1], row[2]
		b.ChooseFiles("#upload-files",
			filepath.Join(testkit.TempTree(b.T, map[string][]byte{source: []byte(answer)}), source))
		b.Click(".question button[value=" + answer + "]")
		says(b, time.Minute, "main:not(:has(.sending:not([hidden]))) #entries", name)
		itest.Eventually(b.T, live, func() error {
			if got, err := c.Peers[1].RPC("files/read", "arg=/"+odd+"/"+name); got != answer {
				return fmt.Errorf("%s is %q, %v", name, got, err)
			}
			return nil
		})
		b.Goto(pageOf(page, "/"+odd), wide, "light")
	}
	if _, err := c.Peers[0].RPC("files/rm", "arg=/"+odd+"/one (2).txt"); err != nil {
		b.T.Fatal(err)
	}
	b.ExpectNoScriptErrors()
	open := browser.Evaluate[string](b, "[...document.querySelectorAll('#entries li')].find(row => "+
		"row.innerText.startsWith('one.txt')).querySelector('a.open').href")
	resp, err := http.Get(strings.Replace(open, c.Peers[0].Gateway, c.Peers[1].Gateway, 1))
	if err != nil {
		b.T.Fatal(err)
	}
	defer resp.Body.Close()
	if content, err := io.ReadAll(resp.Body); err != nil || string(content) != "one" {
		b.T.Errorf("%s on another peer: %q, %v", open, content, err)
	}
}

// replacesFile uploads a new version of a file. The name stays the same.
func replacesFile(b *browser.Tab, c *itest.Cluster, page string) {
	dir := testkit.TempTree(b.T, map[string][]byte{"another name": []byte("one, second version")})
	b.Goto(pageOf(page, "/"+odd+"/one.txt"), wide, "light")
	b.ChooseFiles("#replace-file", filepath.Join(dir, "another name"))
	says(b, time.Minute, "#about", "19 B")
	itest.Eventually(b.T, time.Minute, func() error {
		got, err := c.Peers[1].RPC("files/read", "arg=/"+odd+"/one.txt")
		if err != nil || got != "one, second version" {
			return fmt.Errorf("another peer reads %q, %w", got, err)
		}
		return nil
	})
	listed(b.T, c.Peers[2], "/"+odd, "one.txt", odd, "photos")
}

// renamesByKeyboard renames and moves a file without a mouse. The first attempt fails.
func renamesByKeyboard(b *browser.Tab, c *itest.Cluster, page string) {
	b.Goto(pageOf(page, "/"+odd), wide, "light")
	b.TabTo(`#entries a.pin[href*="one.txt"]`)
	b.Press("\r")
	b.TabTo("#rename summary")
	b.Key("\r")
	b.TabTo("#to")
	browser.Evaluate[bool](b, "document.activeElement.select(), true")
	b.Type("#to", "photos")
	b.Press("\r")
	says(b, live, "#to-fault", "already")
	checkAccessible(b)
	browser.Evaluate[bool](b, "document.activeElement.select(), true")
	b.Type("#to", "zw ei%.txt")
	b.Press("\r")
	says(b, live, ".crumbs", "zw ei%.txt")
	listed(b.T, c.Peers[1], "/"+odd, "zw ei%.txt", odd, "photos")
	b.TabTo("#rename summary")
	b.Key("\r")
	b.TabTo("#to")
	browser.Evaluate[bool](b, "document.activeElement.select(), true")
	b.Type("#to", "photos/in ner/")
	b.Press("\r")
	says(b, live, ".crumbs", "in ner")
	listed(b.T, c.Peers[2], "/"+odd+"/photos/in ner", "zw ei%.txt", "two.txt")
}

func removes(b *browser.Tab, c *itest.Cluster, page string) {
	b.Goto(pageOf(page, "/"+odd+"/photos"), wide, "light")
	b.Click("#remove summary")
	says(b, live, "#remove", "all 3 items in it")
	shoot(b, "console-files-remove")
	b.Click("#remove button")
	says(b, live, "#entries", odd)
	listed(b.T, c.Peers[2], "/"+odd, odd)
	b.Click("#entries a.pin")
	says(b, live, ".crumbs", odd)
	b.Click("#remove summary")
	b.Click("#remove button")
	says(b, live, "main", "This folder is empty.")
	listed(b.T, c.Peers[1], "/"+odd)
}

func changesWithoutScripts(b *browser.Tab, c *itest.Cluster, page string) {
	dir := testkit.TempTree(b.T, map[string][]byte{"plain ü.txt": []byte("plain")})
	b.DisableScripts()
	b.Goto(pageOf(page, "/"+odd), narrow, "light")
	b.ChooseFiles("#upload-files", filepath.Join(dir, "plain ü.txt"))
	b.Click("#upload button[type=submit]")
	says(b, live, "#entries", "plain ü.txt")
	listed(b.T, c.Peers[1], "/"+odd, "plain ü.txt")
	b.Click("#entries a.pin")
	says(b, live, ".crumbs", "plain ü.txt")
	b.Click("#rename summary")
	b.Type("#to", "2\r")
	says(b, live, ".crumbs", "2plain ü.txt")
	b.Click("#remove summary")
	b.Click("#remove button")
	says(b, live, "main", "This folder is empty.")
	listed(b.T, c.Peers[2], "/"+odd)
}

// looksAtLargeFolder opens a folder that kubo shards, because its names exceed 256 KiB.
func looksAtLargeFolder(b *browser.Tab, c *itest.Cluster, page string) {
	const n = 1100
	tree := make(map[string][]byte)
	for i := range n {
		name := fmt.Sprintf("file %05d%s", i, strings.Repeat(" and so on", 24))
		tree[name] = fmt.Appendf(nil, "content %d", i)
	}
	cid, err := c.Peers[0].AddTree(tree)
	if err != nil {
		b.T.Fatal(err)
	}
	c.Acked(cid)
	if _, err := c.Peers[0].RPC("files/cp", "/ipfs/"+cid, "/large"); err != nil {
		b.T.Fatal(err)
	}
	b.Goto(pageOf(page, "/large"), wide, "light")
	says(b, live, ".pager", "Items 1 to 100 of 1\u202f100")
	b.Click(".pager a[rel=next]")
	says(b, live, "#entries", "file 00100")
	checkAccessible(b)
	shoot(b, "console-files-large")
}
