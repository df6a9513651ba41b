package accounts

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/underlay/underlay/proxy/access"
)

// Browsers share cookies between the ports of a host, and between the hosts of a domain. A page on
// the gateway can thus plant cookies with the console's names, and a request does not say which one
// is genuine. Readers therefore check all cookies of a name.
const (
	// sessionCookie holds a token like those that POST /token issues.
	sessionCookie = "underlay_session"
	// loginCookie holds the sealed state of a pending sign-in, so that any peer can finish it.
	loginCookie = "underlay_login"
	// ZoneCookie holds the browser's offset from UTC in minutes. Handlers get no other cookie.
	ZoneCookie = "zone"
	// clearedParameter marks the second request for a page, after the removal of planted cookies.
	clearedParameter = "cookies-cleared"
)

// cookieName returns the name of a cookie in the browser. With HTTPS it adds the prefix __Host-,
// which browsers accept only for a cookie from this very host with the path /.
func cookieName(r *http.Request, name string) string {
	if access.Scheme(r) == "https" {
		return "__Host-" + name
	}
	return name
}

// cookie returns a cookie that scripts cannot read, and other sites cannot use for changes.
func cookie(r *http.Request, name, value string, lasts time.Duration) *http.Cookie {
	return &http.Cookie{Name: cookieName(r, name), Value: value, Path: "/",
		MaxAge: int(lasts.Seconds()), HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: access.Scheme(r) == "https"}
}

// cookies returns all cookies of a name that a request has.
func cookies(r *http.Request, name string) []*http.Cookie {
	return r.CookiesNamed(cookieName(r, name))
}

// checkPageHost refuses the console under a host of Options.ServesPages. The prefix __Host- does
// not protect cookies there, because it ignores the port. Other requests lose their cookies.
func (g *Guard) checkPageHost(r *http.Request) (*http.Request, *refusal) {
	console := strings.HasPrefix(r.URL.Path+"/", consolePath)
	if g.servesPages == nil || !console && r.Header["Cookie"] == nil {
		return r, nil
	}
	at := url.URL{Host: strings.ToLower(r.Host)}
	host, port := strings.TrimSuffix(at.Hostname(), "."), cmp.Or(at.Port(), "9095")
	if !g.servesPages(host) {
		return r, nil
	}
	if console {
		return r, refuse(http.StatusMisdirectedRequest, "the console is not served at %[1]s, because "+
			"published pages share this host's cookies; open a tunnel with \"ssh -L "+
			"%[2]s:127.0.0.1:%[2]s %[1]s\", and go to https://127.0.0.1:%[2]s/ui/ instead", host, port)
	}
	r = r.Clone(r.Context())
	r.Header.Del("Cookie")
	return r, nil
}

// RemovePlanted tells the browser to delete the planted session cookies for the request's URL. The
// genuine session cookie is kept.
func RemovePlanted(w http.ResponseWriter, r *http.Request) {
	// With HTTPS, the prefix __Host- in the cookie's name prevents planted cookies.
	if access.Scheme(r) == "https" {
		return
	}
	host := (&url.URL{Host: r.Host}).Hostname()
	for _, domain := range cookieDomains(host) {
		for _, path := range cookiePaths(r.URL.EscapedPath()) {
			// Some browsers do not distinguish a cookie with Domain=host from the genuine host-only cookie.
			// A cookie with Domain=host and Path=/ is therefore removed only on the reload, after the other
			// planted cookies have been removed in vain.
			genuine := domain == "" || domain == host && !r.URL.Query().Has(clearedParameter)
			if !genuine || path != "/" {
				http.SetCookie(w, &http.Cookie{Name: sessionCookie, Domain: domain, Path: path, MaxAge: -1})
			}
		}
	}
}

// These limits bound the size of the header that RemovePlanted writes.
const maxCookieDomains, maxCookiePaths, maxCookiePath = 5, 8, 256

// cookieDomains returns the Domain attributes of the cookies that a host receives. "" stands for
// host-only cookies.
func cookieDomains(host string) []string {
	domains := []string{""}
	if _, err := netip.ParseAddr(host); err == nil || len(host) > 253 {
		return domains
	}
	for strings.Contains(host, ".") && len(domains) < maxCookieDomains {
		domains = append(domains, host)
		_, host, _ = strings.Cut(host, ".")
	}
	return domains
}

// cookiePaths returns the Path attributes of the cookies that a path receives. For /ui/pins these
// are /, /ui, /ui/ and /ui/pins.
func cookiePaths(path string) (paths []string) {
	for end := 1; end <= min(len(path), maxCookiePath) && len(paths) < maxCookiePaths; end++ {
		if end == len(path) || path[end] == '/' || path[end-1] == '/' {
			paths = append(paths, path[:end])
		}
	}
	return paths
}

// reloadURL returns the URL that reloads a page after RemovePlanted. It returns "" if the
// request is already such a reload, or is not for a page.
func reloadURL(r *http.Request) string {
	query := r.URL.Query()
	if !opensPage(r) || query.Has(clearedParameter) {
		return ""
	}
	query.Set(clearedParameter, "1")
	return r.URL.EscapedPath() + "?" + query.Encode()
}
