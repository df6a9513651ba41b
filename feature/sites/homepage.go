package sites

import (
	"bytes"
	"cmp"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

const (
	homeFile  = "index.html"
	errorFile = "404.html"
	// maxHomeBytes bounds the part of a home page that is read.
	maxHomeBytes = 1 << 20
	// maxShellText bounds the text of a page that a script fills, such as "Loading".
	maxShellText = 100
	// maxPlaceholders bounds the URLs with a placeholder host that are kept for a page.
	maxPlaceholders = 20
)

// homePage has the facts about a website's index.html or 404.html that the checks need.
type homePage struct {
	title    string
	absolute string // its first path that begins at the root of the host
	gateway  string // the first file that it loads from /ipns/ or /ipfs/
	script   bool   // it loads a script file or has a module
	text     int    // bytes of the text that it shows without scripts

	loadsAbsolute string   // the first file that it loads by such an absolute path
	placeholders  []string // the URLs of files that it loads from a placeholder host
}

// isShell reports whether a script fills the page.
func (p homePage) isShell() bool { return p.script && p.text <= maxShellText }

// parseHomePage reads any text as HTML.
func parseHomePage(text []byte) (page homePage) {
	tokens := html.NewTokenizer(bytes.NewReader(text))
	within := "" // the element that has just begun
	for {
		kind := tokens.Next()
		token := tokens.Token()
		switch kind {
		case html.ErrorToken: // the end
			return page
		case html.StartTagToken, html.SelfClosingTagToken:
			within = token.Data
			page.addElement(token)
		case html.TextToken:
			page.addText(within, strings.Join(strings.Fields(token.Data), " "))
		default:
			within = ""
		}
	}
}

func (p *homePage) addElement(element html.Token) {
	for _, a := range element.Attr {
		value := strings.TrimSpace(a.Val)
		switch a.Key {
		case "src", "href", "srcset", "poster", "action":
			p.addLink(value, element.Data != "a")
			if loads(element, a.Key) {
				p.addFile(value)
			}
		}
		if element.Data == "script" && (a.Key == "src" || a.Key == "type" && value == "module") {
			p.script = true
		}
	}
}

func (p *homePage) addText(within, text string) {
	switch within {
	case "script", "style", "noscript":
	case "title":
		if p.title == "" { // later title elements belong to SVG images
			p.title = text
		}
	default:
		p.text += len(text)
	}
}

// addLink records the path of a link, or of a file that the page loads.
func (p *homePage) addLink(link string, loaded bool) {
	switch {
	case strings.HasPrefix(link, "/ipns/"), strings.HasPrefix(link, "/ipfs/"):
		if loaded {
			p.gateway = cmp.Or(p.gateway, link)
		}
	case strings.HasPrefix(link, "/") && !strings.HasPrefix(link, "//"):
		p.absolute = cmp.Or(p.absolute, link)
	}
}

// loads reports whether a browser fetches the URL in an attribute in order to show the page.
func loads(element html.Token, attribute string) bool {
	if attribute != "href" {
		return attribute == "src" || attribute == "poster"
	}
	return element.Data == "link" && slices.ContainsFunc(element.Attr, func(a html.Attribute) bool {
		rel := strings.ToLower(a.Val)
		return a.Key == "rel" &&
			(strings.Contains(rel, "stylesheet") || strings.Contains(rel, "preload"))
	})
}

// addFile records a file that the page needs.
func (p *homePage) addFile(link string) {
	u, err := url.Parse(link)
	switch {
	case err != nil, strings.HasPrefix(link, "/ipns/"), strings.HasPrefix(link, "/ipfs/"):
	case u.Host == "" && strings.HasPrefix(link, "/"):
		p.loadsAbsolute = cmp.Or(p.loadsAbsolute, link)
	case isPlaceholder(u.Hostname()) && len(p.placeholders) < maxPlaceholders:
		p.placeholders = append(p.placeholders, link)
	}
}

// isPlaceholder reports whether a host is one that build tools use until they get the real one.
func isPlaceholder(host string) bool {
	return slices.Contains([]string{"example.org", "example.com", "localhost", "127.0.0.1"},
		strings.ToLower(host))
}
