package gateway

import (
	"html"
	"mime"
	"regexp"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
)

// A link cannot give a file a type that runs with the rights of a website.
func TestFilenameRunsNothingOnAWebsite(t *testing.T) {
	const text = "<script>alert(1)</script>"
	s := newShop(t)
	id := s.publish(t, folder(map[string]string{"index.html": "<home>", "question.txt": text,
		"log": "Somebody wrote " + text, "_redirects": "/faq /question.txt 200\n"}), version{})
	check := func(file string) {
		for _, name := range []string{"a.html", "a.HTM", "a.xhtml", "a.svg", "a.xml", "a.rss", "a.js",
			"a.css", "a.wasm", "a.html%3Fv=1", "a.unknown", "a", "a.html&download=true"} {
			s.expect(t, file+"?filename="+name, "200 OK", "Content-Type: text/plain", `filename="a`)
		}
		s.expect(t, file+"?filename=a.csv", "Content-Type: text/csv")
	}
	for _, site := range []string{"shop.test", "my-shop.ipns.localhost", "127.0.0.1/ipns/my-shop",
		id + ".ipfs.localhost"} {
		for _, file := range []string{"/question.txt", "/log", "/faq"} {
			check(site + file)
		}
		s.expect(t, site+"/log?filename=a.html&format=json", "200 OK", "Content-Type: text/plain")
		s.expect(t, site+"/log?filename=a.html&format=raw", "Content-Type: application/vnd.ipld.raw")
		s.expect(t, site+"/?filename=a.html", "Content-Type: text/html")
		s.expect(t, site+"/?filename=a.txt", "Content-Type: text/plain")
	}
	// These origins belong to no website, or are the page's own.
	s.expect(t, "127.0.0.1/ipfs/"+id+"/question.txt?filename=a.html", "Content-Type: text/html",
		"Policy: sandbox")
	single := s.publish(t, files.NewBytesFile([]byte(text)), version{File: "question.txt"})
	s.expect(t, single+".ipfs.localhost/?filename=a.svg", "Content-Type: image/svg+xml")
	check("shop.test/")
	check("shop.test/question.txt")
}

// An error page shows the marks in a path.
func TestMarksInErrors(t *testing.T) {
	s := newShop(t)
	id := s.publish(t, folder(map[string]string{"a": "a"}), version{})
	got := ask(t, "GET", s.url+"/ipfs/"+id+"/invoice-%E2%80%AEgnp.exe", "Accept", "text/html")
	if page := string(got.body); got.StatusCode != 404 || strings.Contains(page, "\u202e") {
		t.Errorf("%s %s", got.Status, page)
	}
}

// The link on an entry's CID saves the file under its own name.
func TestListingLinksKeepNames(t *testing.T) {
	s := newShop(t)
	links := regexp.MustCompile(`/ipfs/[^"]*\?filename=[^"]*`)
	for _, name := range []string{"annual report.txt", "Müller & Söhne+1.txt", "100%.txt", "a%20b.txt",
		"50% größer.txt", "%ff.txt", "file-źł.txt"} {
		id := s.publish(t, folder(map[string]string{name: "text"}), version{})
		link := html.UnescapeString(links.FindString(string(ask(t, "GET", s.url+"/ipfs/"+id+"/").body)))
		_, saved, err := mime.ParseMediaType(ask(t, "GET", s.url+link).Header.Get("Content-Disposition"))
		if saved["filename"] != name {
			t.Errorf("%s saves %q as %q: %v", link, name, saved["filename"], err)
		}
		if name == "file-źł.txt" && !strings.HasSuffix(link, "=file-%25C5%25BA%25C5%2582.txt") {
			t.Errorf("the conformance suite refuses the link %s", link)
		}
	}
}
