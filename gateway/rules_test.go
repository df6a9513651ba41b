package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
)

// Headers of a browser's requests.
func asPage() []string {
	return []string{"Accept", "text/html,*/*;q=0.8", "Sec-Fetch-Dest", "document"}
}
func asScript() []string { return []string{"Accept", "*/*", "Sec-Fetch-Dest", "script"} }

// texts returns a website whose files have their own paths as text, such as <a/b.html>.
func texts(paths string, more ...string) map[string]string {
	all := make(map[string]string)
	for at := range strings.FieldsSeq(paths) {
		all[at] = "<" + at + ">"
	}
	for i := 0; i < len(more); i += 2 {
		all[more[i]] = more[i+1]
	}
	return all
}

func TestWhichFileIsServed(t *testing.T) {
	const list = "Download all"
	s := newShop(t)
	for _, c := range []struct {
		name, files, redirects string
		want                   map[string]string // by path: texts, separated by |
	}{
		{"rules before lists", "en/index.html app.html docs/a.txt", "/ /en/ 302\n/* /app.html 200",
			map[string]string{"/": "302 Found", "/docs": "<app.html>", "/docs/": "<app.html>",
				"/docs/a.txt": "<docs/a.txt>", "/en/": "<en/index.html>",
				"/docs/?download=zip": "application/zip"}},
		{"404.html before lists", "404.html img/a.png de/404.html de/img/a.png", "/x /img/ 200",
			map[string]string{"/": "404 Not|<404.html>", "/img": "404 Not", "/img/": "<404.html>",
				"/de/img/": "<de/404.html>", "/x": "404 Not|<404.html>"}},
		{"a site without 404.html", "index.html files/a.pdf", "/old /files/",
			map[string]string{"/files/": list, "/files": "301 Moved", "/none": "404 Not"}},
		{"a shared folder with a site in it", "a.pdf b/c.pdf site/404.html", "",
			map[string]string{"/": list, "/b/": list, "/site/": "<site/404.html>"}},
		{"the first rule wins", "index.html kept.txt secret.txt assets/a.js",
			"/a /first\n/assets/* /assets/:splat 200\n/*.txt /index.html 200\n/secret.txt / 403!\n" +
				"/gone /none 410\n/* /last 302!",
			map[string]string{"/a": "Location: /first\n", "/assets/a.js": "<assets/a.js>",
				"/assets/b.js": "404 Not", "/secret.txt": "403 Forb|<index.html>",
				"/kept.txt": "Location: /last\n", "/gone": "410 Gone|no longer shared"}},
		{"stars", "index.html", "/blog/* /news/:splat",
			map[string]string{"/blog": "Location: /news/\n", "/blog/": "Location: /news/\n",
				"/blog/a/": "Location: /news/a/\n", "/blog/a": "Location: /news/a\n", "/blogs": "404 Not"}},
		{"loops", "404.html en/index.html en/a.html dir/index.html page.html list/a",
			"/dir/ /dir 301!\n/page /page/ 301!\n/x /y\n/y /x\n/enter /x\n/en/old/* /en/old\n" +
				"/self https://shop.test/self\n/twin https://www.shop.test/twin\n/* /en/:splat 302",
			map[string]string{"/dir/": "<dir/index.html>", "/page": "<page.html>", "/x": "404 Not",
				"/enter": "Location: /x\n", "/a": "Location: /en/a\n", "/": "Location: /en/\n",
				"/none": "404 Not", "/en/none": "404 Not", "/en/old": "404 Not",
				"/self": "404 Not", "/twin": "404 Not"}},
		{"a loop with a list", "list/a", "/list/ /list", map[string]string{"/list/": list}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s.publish(t, folder(texts(c.files, "_redirects", c.redirects)), version{})
			for at, want := range c.want {
				s.expectWith(t, asPage(), "shop.test"+at, strings.Split(want, "|")...)
			}
		})
	}
}

// Under its CID a website keeps the meaning and the limit of the specification.
func TestRulesUnderANameAndACID(t *testing.T) {
	s := newShop(t)
	const rules = "/docs /app.html 200\n/blog/* /news/:splat\n"
	files := "app.html 404.html docs/a.txt"
	own := s.publish(t, folder(texts(files, "_redirects", rules)), version{}) + ".ipfs.localhost"
	s.expect(t, own+"/docs/", "200 OK", "a.txt")
	s.expect(t, own+"/blog/", "404 Not", "!<404.html>")
	s.expect(t, own+"/blog/a/", "Location: /news/a\n")

	var large strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&large, "/articles/%d /archive/articles/%d 302\n", i, i)
	}
	own = s.publish(t, folder(texts(files, "_redirects", large.String())), version{}) +
		".ipfs.localhost"
	s.expect(t, "shop.test/articles/9999", "Location: /archive/articles/9999\n")
	s.expect(t, own+"/articles/1", "500 Int", "cannot exceed 65536")
	if got := s.active.Load().cache.Stats()["rules"]; got.Misses != 3 || got.Hits != 5 {
		t.Errorf("%+v, want each file parsed once for each dialect", got)
	}
}

func TestHeadersOfAWebsite(t *testing.T) {
	s := newShop(t)
	s.publish(t, folder(texts("index.html 404.html assets/a.js", "_redirects", "/assets/app/* / 200",
		"_headers", "/*\n ! Access-Control-Allow-Origin\n/assets/*\n Cache-Control: max-age=99\n"+
			" Cache-Control: immutable\n CDN-Cache-Control: max-age=99\n")), version{})
	s.expect(t, "shop.test/assets/a.js", "Cache-Control: max-age=99, immutable\n", "!Allow-Origin")
	s.expect(t, "shop.test/assets/b.js", "404 Not", "no-store", "!max-age=99")
	s.expect(t, "shop.test/assets/app/b-B4x9Qk2m.js", "<index.html>", "!max-age=99")
}

func TestSinglePageApp(t *testing.T) {
	s := newShop(t)
	site := texts("index.html 404.html about.html docs/a.pdf", "_redirects", "/old /new",
		"_headers", "/*\n X-Frame-Options: DENY\n/*.js\n Cache-Control: max-age=99\n"+
			" Content-Type: text/javascript\n")
	s.publish(t, folder(site), version{SPA: true})
	app := []string{"200 OK", "<index.html>", "Type: text/html", "DENY", "Sec-Fetch-Dest",
		"!max-age=99"}
	for _, root := range []string{"shop.test", "127.0.0.1/ipns/my-shop"} {
		for _, at := range []string{"/cart", "/v1.2/a/", "/docs", "/docs/", "/about.html/x"} {
			s.expect(t, root+at, append(app, "s-maxage=10")...)
			s.expectWith(t, asScript(), root+at, "404 Not", "<404.html>")
		}
		for _, at := range []string{"/users/jane.doe", "/packages/chart.js"} {
			s.expectWith(t, asPage(), root+at, append(app, "private, no-cache")...)
			s.expectWith(t, []string{"Accept", "text/html"}, root+at, app...)
			s.expectWith(t, asScript(), root+at, "404 Not")
			s.expect(t, root+at, "404 Not")
		}
		for _, accept := range []string{"image/avif,*/*", "text/css,*/*;q=0.1", "application/json"} {
			s.expectWith(t, []string{"Accept", accept}, root+"/cart", "404 Not")
		}
		s.expect(t, root+"/about", "<about.html>")
		s.expect(t, root+"/old", "301 Moved")
		s.expect(t, root+"/.well-known/change-password", "404 Not")
	}
	s.publish(t, folder(site), version{})
	s.expectWith(t, asPage(), "shop.test/cart", "404 Not")
	s.publish(t, folder(texts("a.pdf")), version{SPA: true})
	s.expectWith(t, asPage(), "shop.test/", "Download all")
}

func TestFallbackPageOfABuild(t *testing.T) {
	s := newShop(t)
	s.publish(t, folder(texts("index.html 200.html")), version{SPA: true})
	s.expectWith(t, asPage(), "shop.test/", "<index.html>")
	s.expectWith(t, asPage(), "shop.test/item/7", "200 OK", "<200.html>")
	s.expectWith(t, asScript(), "shop.test/item/start.js", "404 Not")
	s.publish(t, folder(texts("200.html")), version{SPA: true})
	s.expectWith(t, asPage(), "shop.test/", "<200.html>")
	s.publish(t, folder(texts("index.html 200.html")), version{})
	s.expectWith(t, asPage(), "shop.test/item/7", "404 Not")
}

func TestPercentEncodedNames(t *testing.T) {
	const page = "<caf%c3%a9/index.html>"
	s := newShop(t)
	id := s.publish(t, folder(texts("caf%c3%a9/index.html caf%c3%a9/ö.txt caf%c3%a9/A%c3%bc.txt "+
		"%C3%9Cber%20uns.html ä.txt %c3%a4.txt a%2fb.txt x,%c3%a9/404.html")), version{})
	for at, want := range map[string]string{
		"/caf%C3%A9/": page, "/caf%c3%a9/": page, "/caf%25c3%25a9/": page,
		"/café": "Location: /caf%C3%A9/\n", "/café/ö.txt": "ö.txt>", "/café/Aü.txt": "A%c3%bc.txt>",
		"/Über%20uns": "uns.html>", "/Über%20uns/": "Location: /%C3%9Cber%20uns\n",
		"/ä.txt": "<ä.txt>", "/café/ß": "404 Not", "/a/b.txt": "404 Not",
		"/x,é/none": "<x,%c3%a9/404.html>",
	} {
		s.expect(t, "shop.test"+at, want)
	}
	s.expect(t, id+".ipfs.localhost/café/", "404 Not")
	for _, rule := range []string{"/ipns/my-shop/café/ö.txt", "/ipfs/" + id + "/caf%c3%a9/ö.txt"} {
		deny(t, s.policy, rule)
		for _, dir := range []string{"shop.test/café/", "shop.test/caf%25c3%25a9/"} {
			s.expect(t, dir+"ö.txt", "410 Gone")
			s.expect(t, dir+"?download=zip", "index.html", "!ö.txt")
		}
	}
	deny(t, s.policy, "/ipfs/"+id+"/café")
	s.expect(t, id+".ipfs.localhost/caf%25c3%25a9/", "410 Gone")
}

func TestHashedFilesOfEarlierVersions(t *testing.T) {
	const script, style, font = "assets/a-B4x9Qk2m.js", "assets/b-Cq8_z-1k.css", "f/c.3fa9c01d.woff2"
	const retired, hidden = "assets/d-D1rT7uWe.js", "old/e-BtY6mN0p.js"
	s := newShop(t)
	first := s.publish(t, folder(texts(style+" "+font)), version{})
	second := s.publish(t, folder(texts(strings.Join([]string{script, font, retired, hidden,
		"report-20240101.pdf", "assets/page-B4x9Qk2m.html"}, " "))), version{})
	kept := []PastVersion{{Cid: second, Replaced: time.Now()},
		{Cid: first, Replaced: time.Now().Add(-23 * time.Hour)}}
	current := texts("index.html 404.html")
	// with publishes the current version again, and checks which of the files are served.
	with := func(v version, served map[string]bool) {
		t.Helper()
		s.publish(t, folder(current), v)
		for at, is := range served {
			s.expect(t, "shop.test/"+at, map[bool]string{false: "!"}[is]+"<"+at+">")
		}
	}
	with(version{PastVersion: kept, SPA: true}, map[string]bool{script: true, retired: true})
	current["_redirects"] = "/" + retired + " / 410\n/old/* / 404!\n/* /index.html 200"
	with(version{}, map[string]bool{script: false})
	with(version{PastVersion: kept}, map[string]bool{script: true, style: true, font: true,
		retired: false, hidden: false, "report-20240101.pdf": false,
		"assets/page-B4x9Qk2m.html": false})
	s.expectWith(t, asScript(), "127.0.0.1/ipns/my-shop/"+script, "200 OK", "text/javascript")
	s.expectWith(t, asPage(), "shop.test/"+script, "<index.html>")
	with(version{PastVersion: kept, Preview: true}, map[string]bool{script: false})
	with(version{PastVersion: kept[1:]}, map[string]bool{script: false, style: true})
	with(version{PastVersion: []PastVersion{{Cid: first, Replaced: time.Now().Add(-25 * time.Hour)}}},
		map[string]bool{style: false})

	file := under(t, s.node, path.FromCid(cid.MustParse(second)), script)
	for rule, served := range map[string]map[string]bool{
		"/ipfs/" + second:             {script: false, style: true, font: true},
		"/ipfs/" + second + "/assets": {script: false, font: true},
		"/ipfs/" + second + "/f":      {script: true, font: false},
		"/ipfs/" + file.String():      {script: false, style: true},
		"/ipns/my-shop/" + script:     {script: false, style: true},
	} {
		deny(t, s.policy)
		with(version{PastVersion: kept}, map[string]bool{script: true, font: true})
		deny(t, s.policy, rule)
		with(version{PastVersion: kept}, served)
	}
	s.current.Store(nil)
	s.expect(t, "shop.test/"+style, "410 Gone")
}
