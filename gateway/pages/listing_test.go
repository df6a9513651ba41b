package pages

import (
	"strings"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

func TestListings(t *testing.T) {
	id, root := cid.MustParse(directory), "/ipfs/"+directory
	entries := []Entry{{Name: "a", CID: id, Size: 1500, Folder: true}, {Name: "x?#%", CID: id},
		{Name: "z-\u202egnp.exe", CID: id}, {Name: "ę <i>.png", Type: "image/png", CID: id}}
	for name, c := range map[string]struct {
		at   Location
		want []string
	}{
		"by path": {Location{Path: root + "/sub/", Root: root}, []string{
			`/<a href="` + root + `/sub">sub</a>`, `<a href="` + root + `/sub/..">..</a>`,
			`<a href="` + root + `/sub/a/">a</a>`, `href="` + root + `?filename=a">bafy…ewhi</a>`,
			`?filename=x%3f%23%25"`}},
		"subdomain": {Location{Path: root + "/sub/", Host: "gw.example"}, []string{
			`/ipfs/<a href="//gw.example` + root + `">`, `href="//gw.example` + root + `?filename=a"`}},
		"website": {Location{Path: "/ipns/site.example/sub/", Host: "site.example", Website: true},
			[]string{`<a href="//site.example/sub">sub</a>`, `href="https://cid.ipfs.tech/#` + directory}},
		"published": {Location{Path: "/ipns/fair/sub/", Root: "/ipns/fair", Title: "A <fair>"}, []string{
			`<a href="/ipns/fair/">A &lt;fair&gt;</a>`, "<h1>sub</h1>", `/sub/a/?download=zip"`,
			`src="/ipns/fair/sub/%C4%99%20%3Ci%3E.png"`}},
	} {
		c.at.Below, c.at.CID = []string{"sub"}, id
		page, err := newPages(t, Options{}).List(t.Context(),
			Listing{Location: c.at, Size: 2048, Entries: entries})
		for _, want := range append(c.want, "4 items, 2.0 KiB", `/sub/x%3F%23%25"`, `"?download=zip"`,
			">z-[U&#43;202E]gnp.exe<", ">ę &lt;i&gt;.png<") {
			if err != nil || !strings.Contains(string(page), want) {
				t.Fatalf("%s: %v, no %s in\n%s", name, err, want, page)
			}
		}
	}
}

func TestPreview(t *testing.T) {
	for data, want := range map[string]string{
		`{"title":"<b>"}`:             `<dt translate="no">title</dt><dd translate="no">&lt;b&gt;</dd>`,
		`[{"/":"` + directory + `"}]`: `<a class="cid" href="/ipfs/` + directory + `">`,
		`42`:                          `<dd translate="no">42</dd>`,
		`{`:                           "The data cannot be decoded.",
		"[" + strings.Repeat("1,", MaxEntries) + "1]": "only the first fields",
	} {
		id := cid.NewCidV1(cid.DagJSON, blocks.NewBlock([]byte(data)).Cid().Hash())
		block, err := blocks.NewBlockWithCid([]byte(data), id)
		if err != nil {
			t.Fatal(err)
		}
		page, err := newPages(t, Options{}).Preview(t.Context(), Location{CID: id}, block)
		if err != nil || !strings.Contains(string(page), want) {
			t.Errorf("%.30s: %v, no %s in\n%.9000s", data, err, want, page)
		}
	}
}
