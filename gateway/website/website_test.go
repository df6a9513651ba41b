package website

import (
	"fmt"
	"strings"
	"testing"
)

func TestMistakesNameTheirLine(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{RedirectsFile, "\ufeff/a /b\r\n# note\r\n/c /d 302! # why\r\n", "[]"},
		{RedirectsFile, "/a /b\n\n/c\n", "_redirects: line 3: write a path"},
		{RedirectsFile, "a /b", `line 1: the path "a" must begin with /`},
		{RedirectsFile, "/a b", `line 1: the target "b"`},
		{RedirectsFile, "/a /b 999", `line 1: the status "999"`},
		{RedirectsFile, "/*/* /b", "more than one *"},
		{RedirectsFile, "/a https://example.org 200", "line 1: the gateway fetches no pages"},
		{RedirectsFile, strings.Repeat("#", MaxSize+1), "cannot exceed"},
		{HeadersFile, "/*\n  Link: <https://example.org>\n  ! Link", "[]"},
		{HeadersFile, "X-A: b", "_headers: line 1: a header needs a valid path"},
		{HeadersFile, "/a\nassets/*\n  X-A: b", "line 3: a header needs a valid path"},
		{HeadersFile, "/*\n  X-Frame-Options DENY", "line 2: write a header"},
		{HeadersFile, "/*\n  set-cookie: a=b", "line 2: a website cannot set the header Set-Cookie"},
		{HeadersFile, "/*\n  X-Accel-Redirect: /private", "cannot set"},
		{HeadersFile, "/*\n  Basic-Auth: a:b", "no passwords"},
	} {
		if got := fmt.Sprint(Check(c.file, []byte(c.text))); !strings.Contains(got, c.want) {
			t.Errorf("%.40q: %s, want %s", c.text, got, c.want)
		}
	}
}

func TestTargets(t *testing.T) {
	for _, c := range []struct{ rule, path, want string }{
		{"/a/ /b", "/a", "/b"},
		{"/a /b", "/a/", "/b"},
		{"/a /b", "/a/c", ""},
		{"/ /en/", "/", "/en/"},
		{"/ /en/", "/a", ""},
		{"/a/* /b", "/a", ""},
		{"/a/:x /b", "/a", ""},
		{"/a%20b /b", "/a b", "/b"},
		{"/:id/:idx /:idx-:id", "/1/2", "/2-1"},
		{"/* /to/:splat?q=:splat", "/a&b/c #", "/to/a&b/c%20%23?q=a%26b/c+%23"},
		{"/a* /:splat", "/a/example.org", "/example.org"},
	} {
		rules, _ := ParseRedirects([]byte(c.rule))
		if got, _ := rules[0].Target(c.path); got != c.want {
			t.Errorf("%s leads %s to %q, want %q", c.rule, c.path, got, c.want)
		}
	}
}

func TestHeadersOfPaths(t *testing.T) {
	rules, _ := ParseHeaders([]byte("/*\n X-Frame-Options: DENY\n Service-Worker-Allowed: /\n" +
		"/embed/*.html\n ! X-Frame-Options\n"))
	for _, c := range []struct {
		path   string
		shared bool
		want   string
	}{
		{"/", false, "map[Service-Worker-Allowed:[/] X-Frame-Options:[DENY]]"},
		{"/embed/a.js", true, "map[X-Frame-Options:[DENY]]"},
		{"/embed/a/b.html", true, "map[]"},
	} {
		if got := fmt.Sprint(rules.For(c.path, c.shared)); got != c.want {
			t.Errorf("%s: %s, want %s", c.path, got, c.want)
		}
	}
}

// No path leads a rule for the own host to another one, and no header has several lines.
func FuzzRules(f *testing.F) {
	f.Add("/a/:b/* /:splat?:b 302!\n/*\n X: y\n ! X", "/a/b//c")
	f.Fuzz(func(t *testing.T, text, path string) {
		redirects, _ := ParseRedirects([]byte(text))
		for _, r := range redirects {
			if to, _ := r.Target(path); strings.HasPrefix(to, "//") && !strings.HasPrefix(r.to, "//") {
				t.Errorf("%s became %s", r.to, to)
			}
		}
		headers, _ := ParseHeaders([]byte(text))
		if h := fmt.Sprint(headers.For(path, false)); strings.ContainsAny(h, "\r\n") {
			t.Errorf("headers %q", h)
		}
	})
}
