package website

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/underlay/underlay/test/fuzztest"
)

// noFiles is a website without files.
type noFiles struct{}

func (noFiles) Lookup(string) (bool, string) { return false, "" }
func (noFiles) IsSameSite(string) bool       { return false }

// inUTF16 returns a text in little-endian UTF-16.
func inUTF16(text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = append(encoded, byte(unit), byte(unit>>8))
	}
	return string(encoded)
}

// lines returns a number of lines from a format with one %d.
func lines(count int, format string) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format+"\n", i)
	}
	return text.String()
}

func TestMistakesNameTheirLine(t *testing.T) {
	const r, h = RedirectsFile, HeadersFile
	for _, c := range []struct{ file, text, want string }{
		{r, "\ufeff/a /b\r\n# caf\xe9\r\n/c /d?e=f 302! # why\r\n", "[]"},
		{r, "/e /e/\n/* /en/:splat\n/f/* /f 301!", "[]"},
		{r, "/a /b\n\n/c\n", "_redirects: line 3: write a path"},
		{r, "/a /b\r\r/c\r", "line 3: write a path"},
		{r, inUTF16("\ufeff/a /b\r\n/c"), "[_redirects: line 2: write a path"},
		{r, inUTF16("/a /b"), "[_redirects: the text is not in UTF-8"},
		{r, "/a /b\n/caf\xe9 /b", "line 2: the text is not in UTF-8"},
		{r, "a /b", `line 1: the path "a" must begin with /`},
		{r, "/a b", `line 1: the target "b"`},
		{r, "/a /b 999", `line 1: the status "999" is not supported`},
		{r, "/*/* /b", "more than one *"},
		{r, "/a https://example.org 200", "line 1: fetching pages from other servers is not supported"},
		{r, "/a //example.org 200", "other servers is not supported"},
		{r, "https://old.example.org/* /:splat 301!", "host name are not supported"},
		{r, "/item id=:id /items/:id 301", "query are not supported"},
		{r, "/item.php?id=1 /items/1", "query are not supported"},
		{r, "/ /fr 302 Language=fr", "Language is not supported"},
		{r, "/staff/* 200! Role=staff", "everybody can read"},
		{r, "/a#b /c", "never matches"},
		{r, "/:path* /b", `":path*" is not supported`},
		{r, "/:year-:month /b", "is not supported"},
		{r, "/a /a", "line 1: this redirect would never end"},
		{r, "/a/* /a/:splat", "never end"},
		{r, "/x /a\n/a /b/\n/b /a", "[_redirects: line 2: this redirect would never end"},
		{r, "/docs/* /docs/en/:splat 302!", "never end"},
		{r, lines(30, "wrong%d"), "line 20: this line and 10 later ones"},
		{r, lines(maxRules+1, "/%d /b"), "[_redirects: line 50001: a file can have at most"},
		{r, lines(maxInexact+1, "/%d/* /b"), "[_redirects: line 5001: a file can have at most"},
		{r, strings.Repeat("#", MaxSize+1), "[_redirects: redirects file size cannot exceed"},
		{h, "/*\r  Link: <https://example.org>\r  ! Link\r/**/*.js\r !Link", "[]"},
		{h, "X-A: b", "_headers: line 1: a header needs a valid path"},
		{h, "/a\nassets/*\n  X-A: b", "line 3: a header needs a valid path"},
		{h, "/a\n/b\n  X-A: b", "[_headers: line 1: this path has no headers"},
		{h, "https://:name.example.org/*\n  X-A: b", "all addresses of the website]"},
		{h, "/* scripts */\n  X-A: b", "line 1: write a path alone"},
		{h, "/*\n  X-Frame-Options DENY", "line 2: write a header"},
		{h, "/*\n  X-A: " + strings.Repeat(":splat", 33), "more than 32 placeholders"},
		{h, "/*\n  set-cookie: a=b", "line 2: a website cannot set the header Set-Cookie"},
		{h, "/*\n  Cache-Tag: a, b c", "without spaces"},
		{h, "/*\n  Cache-Tag: café", "ASCII"},
		{h, "/*\n  Cache-Tag: " + strings.Repeat("a,", 600), "bytes"},
		{h, "/*\n  X-Accel-Redirect: /private", "cannot set"},
		{h, "/*\n  Basic-Auth: a:b", "passwords are not supported"},
	} {
		if got := fmt.Sprint(Check(c.file, []byte(c.text))); !strings.Contains(got, c.want) {
			t.Errorf("%.40q: %s, want %s", c.text, got, c.want)
		}
	}
}

func TestTargets(t *testing.T) {
	const same = "="
	for _, c := range []struct{ rules, path, published, specified string }{
		{"/a/ /b", "/a", "/b", same},
		{"/a /b", "/a/", "/b", same},
		{"/a /b", "/a/c", "", same},
		{"/ /en/", "/", "/en/", same},
		{"/ /en/", "/a", "", same},
		{"/* /b 200", "/", "/b", same},
		{"/a/* /b", "/a", "/b", ""},
		{"/a/* /b", "/a/", "/b", ""},
		{"/a/* /b", "/ab", "", same},
		{"/a/* /b/:splat#c", "/a/x/", "/b/x/#c", "/b/x#c"},
		{"/a/* /b/:splat/", "/a/x/", "/b/x/", same},
		{"/a/* /b/:splat.html", "/a/x/", "/b/x.html", same},
		{"/*.txt /:splat.md", "/a/b.txt", "/a/b.md", same},
		{"/a/:x /b", "/a", "", same},
		{"/a/:x.html /b/:x", "/a/1.2.html", "/b/1.2", same},
		{"/a/:x.html /b/:x", "/a/1.css", "", same},
		{"/a%20b /b", "/a b", "/b", same},
		{"/:id/:idx /:idx-:id", "/1/2", "/2-1", same},
		{"/a/* /to/:splat?q=:splat", "/a/a&b/c #", "/to/a&b/c%20%23?q=a%26b/c+%23", same},
		{"/a* /:splat", "/a/example.org", "/example.org", same},
		{"/old-* /new/:splat", "/old-../../other", "", same},
		{"/:x.html /new/:x/a 200", "/...html", "", same},
		{"/a* https://example.org/me/.:splat", "/a./other", "", same},
		{"/old-* /new/:splat?q=:splat", "/old-..a", "/new/..a?q=..a", same},
		{"/a/b/c /1\n/:x/b/* /2\n/a/* /3\n/a/b/d /4", "/a/b/d", "/2", same},
		{"/a /a/", "/a", "/a/", same},
		{"/a /a/\n/* /b 200", "/a/", "/b", "/a/"},
		{"/a /b\n/b /a\n/* /c 404", "/a", "/c", "/b"},
		{"/* /x/:splat:splat", "/a", "", "/x/aa"},
		{inUTF16("\ufeff/é /b\r/c /d"), "/é", "/b", same},
	} {
		for d, want := range map[Dialect]string{Published: c.published, IPFSSpec: c.specified} {
			if want == same {
				want = c.published
			}
			rules, _ := IndexRedirects([]byte(c.rules), d)
			if got := rules.Choose(c.path, false, noFiles{}).To; got != want {
				t.Errorf("dialect %d: %q leads %s to %q, want %q", d, c.rules, c.path, got, want)
			}
		}
	}
}

// A request is compared only with the rules for its own folders.
func TestIndexSkipsOtherFolders(t *testing.T) {
	rules, _ := IndexRedirects([]byte(lines(9000, "/a/%d /b")+lines(1000, "/c/%d/* /d")), Published)
	for _, path := range []string{"/a/7/", "/c/7/e/f"} {
		if got := rules.index.candidates(path); len(got) != 1 {
			t.Errorf("%s: %d candidates", path, len(got))
		}
	}
}

// Many rules that match a long path, but have no use for it, do not multiply the work.
func TestLongPathsCostLittle(t *testing.T) {
	const count = 1000
	path := "/" + strings.Repeat("a ", 2000)
	redirects, _ := IndexRedirects([]byte(lines(count, "/* /:splat?%d")), Published)
	headers, _ := ParseHeaders([]byte("/*\n" + strings.Repeat(" X-A: a:b\n", count)))
	for file, apply := range map[string]func(){
		RedirectsFile: func() { redirects.Choose(path, false, noFiles{}) },
		HeadersFile:   func() { headers.For(path, false) },
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		apply()
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > uint64(count*len(path)/2) {
			t.Errorf("%s: one request allocates %d bytes", file, used)
		}
	}
}

func TestHeadersOfPaths(t *testing.T) {
	const framing = "/*\n X-Frame-Options: DENY\n Service-Worker-Allowed: /\n" +
		"/embed/*.html\n ! X-Frame-Options\n"
	const caching = "/*\n Cache-Control: no-cache\n/a/*\n cache-control: max-age=9\n" +
		" cache-control: immutable\n"
	for _, c := range []struct {
		rules, path string
		shared      bool
		want        string
	}{
		{framing, "/", false, "map[Service-Worker-Allowed:[/] X-Frame-Options:[DENY]]"},
		{framing, "/embed/a.js", true, "map[X-Frame-Options:[DENY]]"},
		{framing, "/embed/a/b.html", true, "map[]"},
		{caching, "/b", false, "map[Cache-Control:[no-cache]]"},
		{caching, "/a/b", false, "map[Cache-Control:[max-age=9, immutable]]"},
		{"/*\n X-A: 1\n/a\n X-A: 2", "/a/", false, "map[X-A:[1 2]]"},
		{"/* # all\n X-A: 1 # one\n X-B: 2\t# two\n ! X-B # no", "/", false, "map[X-A:[1]]"},
		{"/a # one page\n X-A: \"a # b\" # c", "/a", false, `map[X-A:["a # b"]]`},
		{"/*\n X-A: #fff, #aaa, </a#b>, no #5", "/", false, "map[X-A:[#fff, #aaa, </a#b>, no #5]]"},
		{"/*/*.js\n X-A: 1", "/a/b/c.js", false, "map[X-A:[1]]"},
		{"/*/*.js\n X-A: 1", "/c.js", false, "map[]"},
		{"/:id/*\n Link: </:splat/:id>", "/1/a\r\n>", false, "map[Link:[</a%0D%0A%3E/1>]]"},
		{"/*\n X-A: :splat:splat", "/" + strings.Repeat("a", maxHeaderBytes/2), false, "map[]"},
	} {
		rules, _ := ParseHeaders([]byte(c.rules))
		if got := fmt.Sprint(rules.For(c.path, c.shared)); got != c.want {
			t.Errorf("%q, %.40s: %.80s, want %s", c.rules, c.path, got, c.want)
		}
	}
}

func TestDoubtfulCommentsGetAWarning(t *testing.T) {
	for value, want := range map[string]int{"1 #note": 1, "1 # note #2": 0, "#fff": 0, `"a #b"`: 0} {
		if got := Check(HeadersFile, []byte("/*\n X-A: "+value)); len(got) != want {
			t.Errorf("%s: got %v, want %d warnings", value, got, want)
		}
	}
}

func TestHashedNames(t *testing.T) {
	hugo := strings.Repeat("0f3a", 16)
	for path := range strings.FieldsSeq(`
		/assets/index-BY5VS53Q.js /assets/About-D_x-9kqa.css /assets/a-Bxqzjkwe.js /app/a-DiwrgTda.js
		/assets/logo-CHdo91hT.svg /assets/index.4be1c07a.js /assets/guide.md.Cq8zT1kd.lean.js
		/main.8e0d62a03a1b2c3d4e5f.js /static/js/787.28461093.chunk.js /8e0d62a03a1b2c3d4e5f.png
		/8e0d62a03a1b2c3d4e5f.wasm /static/media/logo.6ce24c58023cc2f8.svg /chunk-5XQ3ZK7M.js
		/_next/static/k3Jd-x/_buildManifest.js /docs/_next/static/chunks/0a1.js
		/_astro/hero.Cq8zT1kd_Z1xYk2.webp /css/main.min.` + hugo + `.css
		/post/lake_hu_5d1f0a9c3b7e2468.jpg /assets/javascripts/bundle.79ae519e.min.js`) {
		if !IsHashed(path) {
			t.Errorf("%s does not count as hashed", path)
		}
	}
	for path := range strings.FieldsSeq(`
		/report-20240101.pdf /assets/report-BY5VS53Q.pdf /assets/page-BY5VS53Q.html
		/assets/index-BY5VS53Q.js.map /_next/data/k3Jd-x/post.json /search.` + hugo + `.json
		/assets/photo-20240101.jpg /assets/scan-Passport.png /assets/trip-IMG_1234.jpg
		/assets/DSCN1a2b.jpg /uploads/` + hugo + `.jpg /photos/a-CHdo91hT.jpg /20240101120000123456.jpg
		/js/tracker-20240101.js /assets/site-settings.js /assets/app.js /assets/index-BY5VS53Q.js/ /`) {
		if IsHashed(path) {
			t.Errorf("%s counts as hashed", path)
		}
	}
}

// No path leads a rule for the own host to another one, the index loses no rule, and no header has
// several lines.
func FuzzRules(f *testing.F) {
	fuzztest.Add(f, "/a/:b/* /:splat?:b 302!\n/*\n X: :splat\n ! X", "a/b//c")
	f.Fuzz(func(t *testing.T, text, path string) {
		path = pathOf("/./"+path, noHost)
		Check(RedirectsFile, []byte(text))
		IsHashed(path)
		redirects, _ := IndexRedirects([]byte(text), Published)
		redirects.Choose(path, false, noFiles{})
		candidates := redirects.index.candidates(path)
		for i, r := range redirects.rules {
			to, ok := r.target(path, Published)
			if strings.HasPrefix(to, "//") && !strings.HasPrefix(r.to, "//") {
				t.Errorf("%s became %s", r.to, to)
			}
			if ok && !strings.Contains(string(r.from), "//") && !slices.Contains(candidates, int32(i)) {
				t.Errorf("%q matches %q, but the index has %v", r.from, path, candidates)
			}
		}
		headers, _ := ParseHeaders([]byte(text))
		if h := fmt.Sprint(headers.For(path, false)); strings.ContainsAny(h, "\r\n") {
			t.Errorf("headers %q", h)
		}
	})
}
