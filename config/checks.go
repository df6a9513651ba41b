package config

import (
	"fmt"
	"net/http"
	"net/mail"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/weburl"
)

const (
	// minHeartbeat is the minimum that raft accepts.
	minHeartbeat = 5 * time.Millisecond
	// balancerTimeout is the usual load balancer timeout, after which clients get a bare 504.
	balancerTimeout = time.Minute
)

// check validates one setting's value and adds any faults. Each table row may have one.
type check[T any] func(fs *faults, path string, value T)

// optional returns a check that accepts an empty value. problemOf returns "" for a valid one.
func optional[T ~string](problemOf func(T) string) check[T] {
	return func(fs *faults, path string, value T) {
		if value != "" {
			fs.note(path, problemOf(value))
		}
	}
}

// each returns a check that validates each element of a list.
func each(problemOf func(string) string) check[[]string] {
	return func(fs *faults, path string, list []string) {
		for i, element := range list {
			fs.note(fmt.Sprintf("%s[%d]", path, i), problemOf(element))
		}
	}
}

// unless returns the problem, or "" if ok is true.
func unless(ok bool, problem string) string {
	if ok {
		return ""
	}
	return problem
}

func atLeast[T int | time.Duration](least T) check[T] {
	return func(fs *faults, path string, n T) {
		if n < least && least <= 0 {
			fs.add(path, "must be %v or above, is %v", least, n)
		} else if n < least {
			fs.add(path, "must be at least %v, is %v", least, n)
		}
	}
}

func oneOf(allowed ...string) check[string] {
	return func(fs *faults, path, value string) {
		fs.note(path, unless(slices.Contains(allowed, value), "must be "+choices(allowed)))
	}
}

// choices joins the allowed values of a setting.
func choices(allowed []string) string {
	quoted := make([]string, len(allowed))
	for i, a := range allowed {
		quoted[i] = strconv.Quote(a)
	}
	last := len(quoted) - 1
	return strings.Join(quoted[:last], ", ") + " or " + quoted[last]
}

// printable reports whether a text is UTF-8 without control characters.
func printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

func checkPositive(fs *faults, path string, d time.Duration) {
	if d <= 0 {
		fs.add(path, "must be above 0, is %s", d)
	}
}

func checkNotNegative[T int | time.Duration](fs *faults, path string, n T) {
	if n < 0 {
		fs.add(path, "must not be negative, is %v", n)
	}
}

func checkPrintable(fs *faults, path, text string) {
	fs.note(path, unless(printable(text), "must not contain control characters"))
}

func checkName(fs *faults, path, name string) {
	fs.note(path, unless(name != "", "must not be empty"))
	checkPrintable(fs, path, name)
}

func checkDataDir(fs *faults, path, dir string) {
	fs.note(path, unless(dir != "", "must not be empty; its default needs HOME to be set"))
	fs.note(path, unless(!strings.ContainsRune(dir, 0), "must not contain a zero byte"))
}

func checkRetrievalTimeout(fs *faults, path string, d time.Duration) {
	checkPositive(fs, path, d)
	if d >= balancerTimeout {
		fs.add(path, "must be below %s, the timeout of load balancers, is %s", balancerTimeout, d)
	}
}

func checkDenylists(fs *faults, path string, lists []weburl.URL) {
	for i, text := range lists {
		switch {
		case isPlaceholder(string(text)):
			fs.add(path, "has a URL without its credentials; write them too")
		case secureURL(string(text)) == nil:
			fs.add(path, "must be URLs that begin with https://, not %q", text)
		case slices.Contains(lists[:i], text):
			fs.add(path, "has %q twice", text)
		}
	}
}

// checkGateways allows plain HTTP, because blocks are verified.
func checkGateways(fs *faults, path string, gateways []weburl.URL) {
	for i, text := range gateways {
		switch u, err := url.Parse(string(text)); {
		case isPlaceholder(string(text)):
			fs.add(path, "has a URL without its credentials; write them too")
		case err != nil || !isWeb(u):
			fs.add(path, "must be URLs that begin with https:// or http://, not %q", text)
		case strings.Contains(strings.TrimSuffix(u.Path, "/"), "/ipfs/"):
			fs.add(path, "must be URLs of gateways, without a CID, not %q", text)
		case slices.Contains(gateways[:i], text):
			fs.add(path, "has %q twice", text)
		}
	}
}

// secureURL parses a URL with https, or with http on loopback. It returns nil for any other text.
func secureURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil || !isWeb(u) || u.Scheme == "http" && !isLoopback(u.Hostname()) {
		return nil
	}
	return u
}

func isWeb(u *url.URL) bool { return u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") }

func checkDeniedStatus(fs *faults, path string, status int) {
	if status != http.StatusGone && status != http.StatusUnavailableForLegalReasons {
		fs.add(path, "must be 410 or 451, is %d", status)
	}
}

func regionProblem(region string) string {
	return unless(strings.Trim(region, "abcdefghijklmnopqrstuvwxyz0123456789-") == "",
		"must be lower-case letters, digits and hyphens, such as us-east-1")
}

func originProblem(origin string) string {
	u, err := url.Parse(strings.Replace(origin, "*", "0", 1))
	return unless(origin == "*" || err == nil && u.Host != "" && !strings.Contains(u.Host, "*") &&
		strings.ToLower(u.Scheme+"://"+u.Host) == strings.Replace(origin, "*", "0", 1),
		"must be * or a lower-case origin without a path, such as https://app.example.org")
}

func checkCopies(fs *faults, path string, n int) {
	if n == 0 || n < -1 {
		fs.add(path, "must be -1 for every peer, or above 0, is %d", n)
	}
}

// checkVoters refuses even numbers, which survive no more failures than one voter fewer.
func checkVoters(fs *faults, path string, n int) {
	if n != 0 && (n < 3 || n%2 == 0) {
		fs.add(path, "must be an odd number of at least 3, or 0 for all members, is %d", n)
	}
}

func checkTags(fs *faults, path string, tags map[string]string) {
	for key, value := range tags {
		if key == "" || !printable(key) || !printable(value) {
			fs.add(path, "must have names, and no control characters")
			return
		}
	}
}

func checkSpace(fs *faults, path, text string) {
	if _, err := ParseSpace(text); err != nil {
		fs.add(path, "%s", err)
	}
}

func checkLevels(fs *faults, path string, levels map[string]string) {
	for _, level := range levels {
		oneOf("debug", "info", "warn", "error", "dpanic", "panic", "fatal")(fs, path, level)
	}
}

func sizeProblem(text string) string {
	space, err := ParseSpace(text)
	return unless(err == nil && space.Share == 0,
		fmt.Sprintf("must be a size such as 50GB, is %q", text))
}

func urlProblem(given weburl.URL) string {
	if isPlaceholder(string(given)) {
		return "lacks its credentials; write them too"
	}
	return unless(parseWebURL(string(given)) == nil, "must be "+wantWebURL)
}

// redirectProblem returns why a value is not a valid redirect target, or "".
func redirectProblem(to string) string {
	switch u, err := url.Parse(to); {
	case err != nil || !printable(to):
		return "must be a path or a URL"
	case u.Scheme != "":
		return unless(isWeb(u), "must be an http or https URL")
	case u.Host != "" || !strings.HasPrefix(to, "/") || u.Path == "/":
		return "must be a path such as /ipns/docs.example.org, or a URL with its scheme"
	}
	return ""
}

func prefixProblem(text string) string {
	_, err := parsePrefix(text)
	return unless(err == nil, "must be an address or a prefix, for example 10.0.0.0/16")
}

func headerProblem(name string) string {
	known := []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "Forwarded"}
	return unless(slices.Contains(known, http.CanonicalHeaderKey(name)), "must be "+choices(known))
}

func wholeHostProblem(name string) string {
	if strings.Contains(name, "*") {
		return "must be a whole host name, without *"
	}
	return hostNameProblem(name)
}

func bucketDomainProblem(domain string) string {
	return unless(hostNameProblem(domain) == "" && !strings.ContainsAny(domain, "*:"),
		"must be a host name such as s3.example.org")
}

func sitesDomainProblem(domain string) string {
	host, ok := parse.Host("a." + domain)
	return unless(ok && host == "a."+domain,
		"must be a domain in lower case, such as sites.example.org")
}

func resolverProblem(address string) string {
	_, err := netip.ParseAddrPort(address)
	return unless(err == nil, "must be an IP address with a port, such as 192.0.2.1:53")
}

func emailProblem(address string) string {
	_, err := mail.ParseAddress(address)
	return unless(err == nil, "must be an e-mail address")
}

func genesisProblem(text string) string {
	name, ok := strings.CutPrefix(text, "ssm:")
	return unless(ok && name != "", "must be ssm:NAME, for example ssm:/underlay/genesis")
}
